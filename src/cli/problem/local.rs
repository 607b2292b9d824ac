//! Reads a problem from a directory, an archive or a JSON file, and sends it to a server.

use std::fs::File;
use std::io::{BufWriter, Read, Seek};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use gavel_server::system::allow_symlinks_into;
use judging::ids::ContentHash;
use judging::packages::report::{ImportOrigin, WaivedImportFindings};
use judging::packages::{self, AllowedDeviations, PackageEntry, PackageEntryKind, archives};
use serde_json::{Map, Value, json};
use tempfile::NamedTempFile;

use super::{PROBLEMS, foreign};
use crate::client::api::{Api, ApiResponse};

/// The options that accept what an upload would otherwise refuse.
#[derive(clap::Args)]
pub(super) struct Waivers {
    /// Accepts all unused and missing files of a problem, and joins folders of tests
    #[arg(long)]
    ignore_leftovers: bool,
    /// Accepts this unused or missing file or directory of a problem; may be repeated
    #[arg(long, value_name = "PATH")]
    waive: Vec<String>,
    /// A directory outside the package into which its links may lead
    #[arg(long, value_name = "DIR")]
    pub(super) linked: Vec<PathBuf>,
}

impl Waivers {
    /// The flags that were given, as fields of the API.
    pub(super) fn settings(&self) -> Map<String, Value> {
        let mut all = Map::new();
        if !self.waive.is_empty() {
            all.insert("waive".to_owned(), json!(self.waive));
        }
        if self.ignore_leftovers {
            all.insert("ignoreLeftovers".to_owned(), json!(true));
        }
        all
    }
}

/// A problem on this machine.
pub(super) struct LocalProblem {
    /// The id, unless the settings or the JSON have one.
    name: String,
    path: PathBuf,
    content: Content,
}

enum Content {
    /// The server decides which of the files count.
    Directory {
        members: Vec<PackageEntry>,
        /// A member may be this file.
        _echo: NamedTempFile,
    },
    Archive,
    Json(Map<String, Value>),
}

/// Returns the id that the name of a directory or file suggests.
pub(super) fn default_id(path: &Path) -> String {
    let name = match path.is_dir() {
        true => path.file_name(),
        false => path.file_stem(),
    };
    let name = name.unwrap_or_default().to_string_lossy();
    archives::foreign::problem_id_from_base_name(&name).to_owned()
}

pub(super) fn is_json(path: &Path) -> bool {
    let extension = path.extension();
    path.is_file() && extension.is_some_and(|it| it.eq_ignore_ascii_case("json"))
}

impl LocalProblem {
    pub(super) fn read(given: &Path, name: &str, waivers: &Waivers) -> anyhow::Result<Self> {
        let shown = given.display();
        let unreadable = || format!("failed to read {shown}");
        let path = given.canonicalize().with_context(unreadable)?;
        let content = if path.is_dir() {
            list_directory(&path, name, waivers)
                .with_context(|| format!("failed to pack {shown}"))?
        } else if archives::is_archive(&path) {
            Content::Archive
        } else if is_json(&path) {
            let text = judging::text::read(&path).with_context(unreadable)?;
            let body = serde_json::from_str(&text);
            Content::Json(body.with_context(|| format!("{shown} is not a JSON object"))?)
        } else {
            let mut head = Vec::new();
            File::open(&path)?.take(4096).read_to_end(&mut head)?;
            gavel_service::problems::reject_free_problem_set_xml(&head)?;
            bail!("{shown} must be a directory, or end in .zip, .kpp or .json");
        };
        Ok(Self {
            name: name.to_owned(),
            path,
            content,
        })
    }

    /// Hashes what would be sent. Dates, empty directories and the place of the problem do not
    /// count, so every checkout of a repository has the same hash.
    pub(super) fn source_hash(&self) -> anyhow::Result<ContentHash> {
        let description = match &self.content {
            Content::Directory { members, .. } => {
                let mut files = Vec::new();
                for PackageEntry { path, kind } in members {
                    if let PackageEntryKind::File {
                        real, executable, ..
                    } = kind
                    {
                        files.push((path.to_string_lossy(), *executable, hash_file(real)?));
                    }
                }
                files.sort();
                json!({"directory": files})
            }
            Content::Archive => json!({"archive": hash_file(&self.path)?}),
            Content::Json(body) => json!({"json": body}),
        };
        Ok(ContentHash::of(description.to_string().as_bytes()))
    }

    /// Uploads the problem with these fields of the API, and does not wait for a job. It gets the
    /// `parameters` in its query, even if it is JSON.
    pub(super) fn send(
        &self,
        api: &Api,
        settings: &Map<String, Value>,
        source_hash: Option<ContentHash>,
        parameters: &[(&str, &str)],
    ) -> anyhow::Result<ApiResponse> {
        let mut query = url::form_urlencoded::Serializer::new(String::new());
        query.extend_pairs(source_hash.map(|it| ("sourceHash", it.to_string())));
        query.extend_pairs(parameters);
        let file = match &self.content {
            Content::Json(body) => {
                let mut body = body.clone();
                body.extend(settings.clone());
                body.entry("id").or_insert(json!(self.name));
                let path = format!("{PROBLEMS}?{}", query.finish());
                let headers = [("Prefer", "respond-async")];
                return api.ask("POST", &path, Some(&body.into()), &headers);
            }
            Content::Directory { members, .. } => pack(members, &self.name),
            Content::Archive => File::open(&self.path),
        };
        let shown = self.path.display();
        let file = file.with_context(|| format!("failed to pack {shown}"))?;
        if let Some(expected) = source_hash {
            ensure!(
                self.source_hash()? == expected,
                "{shown} changed while it was read"
            );
        }
        let mut settings = settings.clone();
        settings.entry("id").or_insert(json!(self.name));
        query.extend_pairs(
            settings
                .iter()
                .map(|(name, value)| (name, parameter(value))),
        );
        let path = format!("{PROBLEMS}?{}", query.finish());
        api.upload(&path, "application/zip", &file)
    }
}

fn list_directory(dir: &Path, name: &str, waivers: &Waivers) -> anyhow::Result<Content> {
    let leniency = AllowedDeviations {
        linked: allow_symlinks_into(&waivers.linked)?.linked,
        ..AllowedDeviations::for_imported()
    };
    let echo = NamedTempFile::new()?;
    std::fs::write(&echo, archives::foreign::ECHO_GENERATOR)?;
    let is_native = formats::find_foreign_problems(dir).is_empty();
    if is_native {
        packages::check_attachments(dir, &leniency)?;
    }
    let members = if is_native && !packages::plain::is_plain_test_folder(dir) {
        let members = packages::list_package_entries(dir, &leniency)?;
        let waiver = WaivedImportFindings::new(waivers.ignore_leftovers, &waivers.waive.join(","));
        ImportOrigin::from_uncopied_tests(dir, &leniency, &members)?
            .check_no_verdict_affecting_loss(name, &waiver)?;
        members
    } else {
        foreign::members(dir, &waivers.linked, echo.path())?
    };
    Ok(Content::Directory {
        members,
        _echo: echo,
    })
}

fn pack(members: &[PackageEntry], name: &str) -> std::io::Result<File> {
    let mut file = tempfile::tempfile()?;
    packages::pack(members, name, BufWriter::new(&file))?;
    file.rewind()?;
    Ok(file)
}

fn hash_file(path: &Path) -> anyhow::Result<ContentHash> {
    let mut hasher = blake3::Hasher::new();
    File::open(path)
        .and_then(|file| hasher.update_reader(file).map(drop))
        .with_context(|| format!("failed to read {}", path.display()))?;
    Ok(ContentHash(hasher.finalize().into()))
}

/// Formats a field as the value of a query parameter.
fn parameter(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(all) => Vec::from_iter(all.iter().map(parameter)).join(","),
        other => other.to_string(),
    }
}
