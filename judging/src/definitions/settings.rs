//! Writes the name, limits and file names of a problem.

use serde_json::{Map, Value, json};

use super::body::ProblemBody;
use super::editor::Editor;
use super::error::{DefinitionError, invalid};
use super::reading::time_limit_ms;
use super::statements::main_language;
use crate::one_line;
use crate::packages::{EXCEPTIONS_FILE, FUNCTION_SPEC_FILE, ProblemPackage, QUEUE_KEY};
use crate::yaml;

const MIB: u64 = 1 << 20;
const MAX_NAME_BYTES: usize = 200;

impl Editor<'_> {
    pub(super) fn set_settings(
        &mut self,
        body: &ProblemBody,
        stored: Option<&ProblemPackage>,
    ) -> Result<(), DefinitionError> {
        // A package can state these in other files or notations, which the same value must not
        // change.
        let is_new_name = |name: &&str| stored.is_none_or(|it| it.name != *name);
        let is_new_limit = |ms: &u32| stored.and_then(time_limit_ms) != Some(u64::from(*ms));
        if let Some(name) = body.name.as_deref().map(str::trim).filter(is_new_name) {
            self.set_name(name)?;
        }
        if let Some(ms) = body.time_limit_ms.filter(is_new_limit) {
            if !(1..=86_400_000).contains(&ms) {
                return Err(invalid("timeLimitMs", "must be 1 to 86400000"));
            }
            self.limits()
                .insert("time_limit".into(), json!(f64::from(ms) / 1000.0));
        }
        for (field, key, bytes) in [
            ("memoryLimitBytes", "memory", body.memory_limit_bytes),
            ("outputLimitBytes", "output", body.output_limit_bytes),
        ] {
            match bytes {
                Some(bytes) if (MIB..=MIB * MIB).contains(&bytes) => {
                    self.limits().insert(key.into(), json!(bytes.div_ceil(MIB)));
                }
                Some(_) => return Err(invalid(field, "must be 1 MiB (1048576) to 1 TiB")),
                None => {}
            }
        }
        for (key, name) in [
            ("input_file", &body.input_file),
            ("output_file", &body.output_file),
        ] {
            match name.as_deref() {
                Some("") => drop(self.metadata.remove(key)),
                Some(name) => drop(self.metadata.insert(key.into(), name.into())),
                None => {}
            }
        }
        if let Some(languages) = &body.languages {
            self.set_languages(languages)?;
        }
        if let Some(factors) = &body.language_factors {
            self.set_language_factors(factors, body.time_limit_ms.is_some(), stored)?;
        }
        if let Some(paths) = &body.waive {
            self.set_waiver(paths)?;
        }
        match body.fork_server {
            Some(true) => drop(self.metadata.insert("fork_server".into(), true.into())),
            Some(false) => drop(self.metadata.remove("fork_server")),
            None => {}
        }
        match body.priority_queue_version {
            Some(version @ (5 | 6)) if self.path(FUNCTION_SPEC_FILE).exists() => {
                drop(self.metadata.insert(QUEUE_KEY.into(), version.into()))
            }
            Some(_) => {
                return Err(invalid(
                    "priorityQueueVersion",
                    "must be 5 or 6, in a problem with a function",
                ));
            }
            None => {}
        }
        Ok(())
    }

    /// Raises a stated output limit that is below twice the largest answer that was written. The
    /// loader derives a missing one from all answers.
    pub(super) fn fit_output_limit(&mut self) {
        let stated_mib = self
            .metadata
            .get("limits")
            .and_then(|it| yaml::number(it.get("output")?));
        if stated_mib.is_some_and(|mib| self.largest_answer * 2 > (mib * MIB as f64) as u64) {
            let mib = crate::packages::output_mib_for_answer(self.largest_answer);
            self.limits().insert("output".into(), json!(mib));
        }
    }

    fn limits(&mut self) -> &mut Map<String, Value> {
        let limits = self.metadata.entry("limits").or_insert(Value::Null);
        if !limits.is_object() {
            *limits = json!({});
        }
        limits.as_object_mut().expect("it was just made an object")
    }

    fn set_waiver(&self, paths: &[String]) -> Result<(), DefinitionError> {
        let is_path = |it: &String| (1..=1000).contains(&it.len());
        if paths.len() > 100 || !paths.iter().all(is_path) {
            return Err(invalid("waive", "must be at most 100 paths"));
        }
        self.update_yaml(EXCEPTIONS_FILE, |exceptions| {
            exceptions.remove("waive");
            exceptions.extend((!paths.is_empty()).then(|| ("waive".into(), json!(paths))));
        })?;
        Ok(())
    }

    fn set_languages(&mut self, languages: &[String]) -> Result<(), DefinitionError> {
        let is_name = |it: &String| {
            (1..=36).contains(&it.len()) && it.bytes().all(|it| it.is_ascii_graphic())
        };
        if languages.len() > 100 || !languages.iter().all(is_name) {
            return Err(invalid("languages", "must be at most 100 ids of languages"));
        }
        match languages {
            [] => self.metadata.remove("languages"),
            _ => self.metadata.insert("languages".into(), json!(languages)),
        };
        Ok(())
    }

    fn set_name(&mut self, name: &str) -> Result<(), DefinitionError> {
        if !(1..=MAX_NAME_BYTES).contains(&name.len()) {
            let reason = format!("must be one line of 1 to {MAX_NAME_BYTES} bytes");
            return Err(invalid("name", reason));
        }
        one_line::check(name).map_err(|reason| invalid("name", reason))?;
        match self.metadata.get_mut("name") {
            Some(Value::Object(translations)) => {
                let language = main_language(translations.keys().map(String::as_str)).to_owned();
                translations.insert(language, name.into())
            }
            _ => self.metadata.insert("name".into(), name.into()),
        };
        Ok(())
    }
}
