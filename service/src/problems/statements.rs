//! Serves problem statements, their images and the files that they offer for download.

mod conversions;
mod converters;

use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use judging::ids::ProblemId;
use judging::packages::ProblemPackage;
use judging::urls::escaped;
use serde::Serialize;
use statements::{LinkedFileContent, PackageFile, Sample, Statements};
use utoipa::ToSchema;

pub(crate) use self::conversions::Conversions;
pub(crate) use self::converters::is_internal;
use super::title;
use crate::{Caller, Refusal, Service};

/// How long after the start of a conversion requests wait for it. An upload has already waited up
/// to 20 s for its checks, and clients commonly give up after 30 s.
const WAIT: Duration = Duration::from_secs(8);
/// The same if no judgehost is known. It is enough to find earlier results in the store.
const WAIT_WITHOUT_JUDGEHOST: Duration = Duration::from_secs(1);
const NO_FILE: Refusal = Refusal::NoSuch("file");

/// A statement in one language.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct RenderedStatement {
    name: String,
    /// The statement's language. Null if the package has no statement.
    language: Option<String>,
    languages: Vec<String>,
    /// Sanitised HTML with MathML, without the title.
    html: Option<String>,
    /// The URL of the PDF.
    pdf: Option<String>,
    /// The source text without comments, if neither HTML nor PDF is available.
    text: Option<String>,
    /// False if part of the statement could not be converted.
    complete: bool,
    /// True if a part is still waiting for a converter. Repeat the request in a few seconds.
    pending: bool,
    /// Staff only: the parts that could not be converted.
    missing: Vec<String>,
    samples: Vec<Sample>,
    /// The files that the package provides for contestants, such as a testing tool.
    attachments: Vec<OfferedFile>,
    /// The samples as files.
    sample_files: Vec<OfferedFile>,
    /// The URL of a zip archive of `sampleFiles`. Null if there are none, or they exceed 16 MiB.
    samples_zip: Option<String>,
}

/// A file that can be downloaded.
#[derive(Serialize, ToSchema)]
struct OfferedFile {
    /// Its name, which may include directories.
    name: String,
    /// Its size.
    bytes: u64,
    url: String,
}

/// A file that a statement offers.
pub enum StatementDownload {
    Attachment(String),
    Sample(String),
    SamplesZip,
}

/// A file that is ready to be sent.
pub struct FileDownload {
    pub media_type: &'static str,
    pub body: DownloadBody,
}

/// The content of an [`FileDownload`].
pub enum DownloadBody {
    /// A file, and the number of bytes to send.
    File(tokio::fs::File, u64),
    Bytes(Arc<[u8]>),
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
        let package = self.problem(caller, id).await?;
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
        // Statements are rendered once for all callers, who may know the problem by other ids.
        let rendered = url_of(package.id.as_str());
        let url = url_of(&self.shortest_problem_id(caller, &package.id));
        let downloads = &all.downloads;
        let offered = |route: &str, (name, file): (&String, &PackageFile)| OfferedFile {
            name: name.clone(),
            bytes: file.bytes,
            url: format!("{url}/{route}/{}", escaped(name)),
        };
        let attachments = downloads.attachments.iter();
        let samples = downloads.samples.iter();
        Ok(RenderedStatement {
            name: language
                .and_then(|it| package.names.get(it).cloned())
                .unwrap_or_else(|| title(&package)),
            language: language.cloned(),
            languages: all.by_language.keys().cloned().collect(),
            html: one
                .html
                .map(|it| it.replace(&format!("=\"{rendered}/"), &format!("=\"{url}/"))),
            pdf: one.pdf.map(|it| it.replacen(&rendered, &url, 1)),
            text: one.text,
            complete: one.missing.is_empty(),
            pending: one.is_pending,
            missing: if is_staff { one.missing } else { Vec::new() },
            samples: all.samples.clone(),
            attachments: attachments.map(|it| offered("attachments", it)).collect(),
            sample_files: samples.map(|it| offered("samples", it)).collect(),
            samples_zip: downloads
                .has_archive()
                .then(|| format!("{url}/samples.zip")),
        })
    }

    /// Opens an image or a PDF that a statement links to.
    pub async fn open_statement_linked_file(
        &self,
        caller: &Caller,
        id: &ProblemId,
        name: &str,
    ) -> Result<FileDownload, Refusal> {
        let all = self.statements(&self.problem(caller, id).await?).await?;
        match all.linked.get(name) {
            Some(found) => open(found.media_type, found.content.clone()).await,
            // Another gateway may have finished its conversion first.
            None if all.by_language.values().any(|it| it.is_pending) => Err(conversions::busy()),
            None => Err(NO_FILE),
        }
    }

    /// Opens a file that a statement offers for download. This never waits for a converter.
    pub async fn statement_download(
        &self,
        caller: &Caller,
        id: &ProblemId,
        wanted: StatementDownload,
    ) -> Result<FileDownload, Refusal> {
        let package = self.problem(caller, id).await?;
        let all = self
            .statements_with_timeout(&package, Duration::ZERO)
            .await?;
        let file = match wanted {
            StatementDownload::Attachment(name) => all.downloads.attachments.get(&name),
            StatementDownload::Sample(name) => all.downloads.samples.get(&name),
            StatementDownload::SamplesZip => {
                let archive = self.problems.conversions.archive(&package, all).await?;
                return open(
                    "application/zip",
                    LinkedFileContent::Made(archive.ok_or(NO_FILE)?),
                )
                .await;
            }
        };
        let file = file.ok_or(NO_FILE)?.clone();
        open("application/octet-stream", LinkedFileContent::File(file)).await
    }

    /// Returns a package's statements. Parts that are not converted after a few seconds are marked
    /// as pending, and their conversion continues in the background.
    pub async fn statements(
        &self,
        package: &Arc<ProblemPackage>,
    ) -> Result<Arc<Statements>, Refusal> {
        let wait = match self.has_judgehost() {
            true => WAIT,
            false => WAIT_WITHOUT_JUDGEHOST,
        };
        self.statements_with_timeout(package, wait).await
    }

    /// Returns a package's statements, waiting until `wait` after the start of their conversion.
    pub async fn statements_with_timeout(
        &self,
        package: &Arc<ProblemPackage>,
        wait: Duration,
    ) -> Result<Arc<Statements>, Refusal> {
        self.problems.conversions.get(package, wait).await
    }
}

async fn open(
    media_type: &'static str,
    content: LinkedFileContent,
) -> Result<FileDownload, Refusal> {
    let body = match content {
        LinkedFileContent::Made(bytes) => DownloadBody::Bytes(bytes),
        LinkedFileContent::File(PackageFile { path, bytes }) => {
            let failed = |error: std::io::Error| match error.kind() {
                ErrorKind::NotFound => NO_FILE,
                _ => Refusal::internal("open a file of a statement", &error),
            };
            let file = tokio::fs::File::open(path).await.map_err(failed)?;
            // A file in a configured directory may have changed since its size was checked.
            let bytes = file.metadata().await.map_err(failed)?.len().min(bytes);
            DownloadBody::File(file, bytes)
        }
    };
    Ok(FileDownload { media_type, body })
}

fn url_of(problem: &str) -> String {
    format!("/api/v1/problems/{}", escaped(problem))
}
