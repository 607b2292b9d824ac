//! Function problems: their starter code, and the languages that they can be solved in.

use std::collections::BTreeMap;

use actors::judge::{missing_driver_reason, starter_code};
use judging::codes::Code;
use judging::drafts::DraftError;
use judging::ids::LanguageId;
use judging::packages::ProblemPackage;

use crate::Service;

impl Service {
    /// Returns the starter code of a function problem by language id, for every available language
    /// that it can be solved in. It is empty for other problems.
    pub fn starter_code(&self, package: &ProblemPackage) -> BTreeMap<String, String> {
        let catalogue = &self.problems.catalogue;
        let starters = catalogue.submission_languages().filter_map(|language| {
            let code = starter_code(catalogue, package, language)?;
            self.offered_language(&language.id)?;
            Some((language.id.clone(), code))
        });
        starters.collect()
    }

    /// Refuses a submission to a function problem in a language that has no function templates.
    pub(crate) fn check_function_language(
        &self,
        package: Option<&ProblemPackage>,
        language: &LanguageId,
    ) -> Result<(), DraftError> {
        let catalogue = &self.problems.catalogue;
        let both = package.zip(catalogue.get(language.as_str()));
        match both
            .and_then(|(package, language)| missing_driver_reason(catalogue, package, language))
        {
            Some(why) => {
                Err(DraftError::new(Code::LanguageUnavailable, why).with_pointer("/language"))
            }
            None => Ok(()),
        }
    }
}
