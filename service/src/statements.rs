//! Serves problem statements. Each version of a package is converted once, on upload or on first
//! read.

use std::collections::VecDeque;
use std::sync::{Arc, OnceLock};

use judging::ids::{ContentHash, ProblemId};
use judging::packages::ProblemPackage;
use parking_lot::Mutex;
use serde::Serialize;
use statements::{Content, Sample, Statements};
use utoipa::ToSchema;

use super::{Caller, Refusal, Service};

/// The number of package versions whose statements are cached. It is enough for several concurrent
/// contests.
const KEPT: usize = 128;

type Conversion = Arc<OnceLock<std::io::Result<Arc<Statements>>>>;

/// A cache of converted statements, with the most recently used at the front.
#[derive(Default)]
pub(super) struct Converted(Mutex<VecDeque<(ProblemId, ContentHash, Conversion)>>);

/// A statement in one language.
#[derive(Serialize, ToSchema)]
pub struct RenderedStatement {
    name: String,
    /// The statement's language. Null if the package has no statement.
    language: Option<String>,
    languages: Vec<String>,
    /// Sanitised HTML with MathML, without the title.
    html: Option<String>,
    /// The URL of the PDF.
    pdf: Option<String>,
    /// The source text, if neither HTML nor PDF is available.
    text: Option<String>,
    /// False if part of the statement could not be converted.
    complete: bool,
    /// Staff only: the parts that could not be converted.
    missing: Vec<String>,
    samples: Vec<Sample>,
}

impl Service {
    /// Returns the statement in the first available `wanted` language, falling back to English and
    /// then to any language.
    pub async fn statement(
        &self,
        caller: &Caller,
        id: &ProblemId,
        wanted: &[&str],
    ) -> Result<RenderedStatement, Refusal> {
        let package = self.problem(caller, id)?;
        let all = self.statements(&package).await?;
        let wanted = wanted
            .iter()
            .flat_map(|it| [*it, it.split('-').next().unwrap_or(it)]);
        let found = wanted
            .chain(["en"])
            .find_map(|it| all.by_language.get_key_value(it));
        let (language, one) = found.or(all.by_language.first_key_value()).unzip();
        let one = one.cloned().unwrap_or_default();
        let is_staff = self.is_problem_staff(caller, &package.id);
        Ok(RenderedStatement {
            name: language
                .and_then(|it| package.names.get(it))
                .unwrap_or(&package.name)
                .clone(),
            language: language.cloned(),
            languages: all.by_language.keys().cloned().collect(),
            html: one.html,
            pdf: one.pdf,
            text: one.text,
            complete: one.missing.is_empty(),
            missing: if is_staff { one.missing } else { Vec::new() },
            samples: all.samples.clone(),
        })
    }

    /// Returns the media type and content of a file that a statement links to.
    pub async fn attachment(
        &self,
        caller: &Caller,
        id: &ProblemId,
        name: &str,
    ) -> Result<(&'static str, Vec<u8>), Refusal> {
        let all = self.statements(&self.problem(caller, id)?).await?;
        let found = all.attachments.get(name).ok_or(Refusal::NoSuch("file"))?;
        let bytes = match &found.content {
            Content::Made(text) => text.clone().into_bytes(),
            Content::File(path) => tokio::fs::read(path)
                .await
                .map_err(|error| Refusal::failed("read a picture", &error))?,
        };
        Ok((found.media_type, bytes))
    }

    pub async fn statements(
        &self,
        package: &Arc<ProblemPackage>,
    ) -> Result<Arc<Statements>, Refusal> {
        let (conversion, package) = (self.converted.of(package), Arc::clone(package));
        let id: String =
            url::form_urlencoded::byte_serialize(package.id.as_str().as_bytes()).collect();
        let url = format!("/api/v1/problems/{}/statement", id.replace('+', "%20"));
        let work = tokio::task::spawn_blocking(move || {
            let made = conversion.get_or_init(|| Statements::of(&package, &url).map(Arc::new));
            made.as_ref()
                .cloned()
                .map_err(|error| Refusal::failed("convert a statement", error))
        });
        work.await
            .map_err(|error| Refusal::failed("convert a statement", &error))?
    }
}

impl Converted {
    fn of(&self, package: &ProblemPackage) -> Conversion {
        let mut all = self.0.lock();
        let known = all
            .iter()
            .position(|it| it.0 == package.id)
            .and_then(|at| all.remove(at));
        let known = known.filter(|it| it.1 == package.hash && it.2.get().is_none_or(Result::is_ok));
        let conversion = known.map(|it| it.2).unwrap_or_default();
        all.push_front((package.id.clone(), package.hash, Arc::clone(&conversion)));
        all.truncate(KEPT);
        conversion
    }
}
