//! Lists and describes problems.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use actors::problems::PackageUnavailable;
use judging::definitions::{Definition, TestcaseContent, Visibility};
use judging::functions::Signature;
use judging::ids::{ContentHash, ProblemId};
use judging::packages::{Format, ProblemPackage, Statement};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::SeenBy;
use crate::paging::PageQuery;
use crate::views::times;
use crate::{Caller, Refusal, Scope, Service};

/// The text of a statement larger than this is omitted from the response.
const MAX_STATEMENT_BYTES: u64 = 1 << 20;
/// A response has at most this many statements, so that its size is bounded.
const MAX_STATEMENTS: usize = 32;
const MAX_PAGE: usize = 1000;
const MAX_SEARCH_BYTES: usize = 200;

/// Selects problems. An unknown parameter is refused, because ignoring it would select others.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct ProblemQuery {
    /// Words that must all occur in the id, the name or the keywords, in any letter case.
    #[param(max_length = 200)]
    search: Option<String>,
    /// Only the problems of this tenant.
    owner: Option<String>,
    /// The size of a page. Without it, all problems are returned.
    #[param(minimum = 1, maximum = 1000)]
    limit: Option<usize>,
    /// The `nextCursor` of the previous page.
    cursor: Option<String>,
    /// Ignored. Browser clients add it to bypass caches.
    #[serde(rename = "_")]
    #[param(ignore)]
    _unique: Option<String>,
}

/// A list of problems.
#[derive(Serialize, ToSchema)]
#[schema(as = Problems)]
pub struct ProblemList {
    /// Sorted by id.
    problems: Vec<ProblemView>,
    /// Invalid or lost packages, which cannot be used for judging.
    broken: Vec<BrokenView>,
    /// Pass this as `cursor` to get the next page. Absent on the last page.
    #[serde(rename = "nextCursor", skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// A problem.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ProblemView {
    /// The id by which your tenant knows the problem.
    id: String,
    name: String,
    /// The tenant that owns the problem.
    owner: String,
    visibility: Visibility,
    /// Who sees the problem now, after its contests and its embargo. Only those who manage it get
    /// this.
    #[serde(skip_serializing_if = "Option::is_none")]
    seen_by: Option<SeenBy>,
    /// The package's `embargo_until`, while it keeps the problem private.
    #[serde(skip_serializing_if = "Option::is_none")]
    embargo_until: Option<String>,
    /// Whether learners see the testcase that they failed. Only those who manage the problem get
    /// it, because others could tell from it that a contest lists the problem.
    #[serde(skip_serializing_if = "Option::is_none")]
    show_failed_testcase: Option<bool>,
    /// Whether you may change, verify, download and delete it.
    editable: bool,
    /// The CPU time limit per run. Absent until it has been derived from the jury's solutions.
    #[serde(skip_serializing_if = "Option::is_none")]
    time_limit_ms: Option<f64>,
    memory_limit_bytes: u64,
    output_limit_bytes: u64,
    testcase_count: usize,
    sample_count: usize,
    /// `pass-fail` or `scoring`.
    r#type: &'static str,
    /// True if contestants submit answer files instead of a program.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    submit_answer: bool,
    /// The file that programs must read in place of standard input.
    #[serde(skip_serializing_if = "Option::is_none")]
    input_file: Option<String>,
    /// The file that programs must write in place of standard output.
    #[serde(skip_serializing_if = "Option::is_none")]
    output_file: Option<String>,
    /// The signature of a function problem.
    #[serde(skip_serializing_if = "Option::is_none")]
    function: Option<Signature>,
    /// The starter code of a function problem, by language id. Included only when a single problem
    /// is requested.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    starter_code: BTreeMap<String, String>,
    /// Content hash of the package.
    package: String,
    /// The `sourceHash` of the upload that gave this version. Only those who manage the problem get
    /// it.
    #[serde(skip_serializing_if = "Option::is_none")]
    source_hash: Option<String>,
    /// The last `sourceHash`, if its upload had `replace`. It stays when the problem is edited.
    #[serde(skip_serializing_if = "Option::is_none")]
    synced_source_hash: Option<String>,
    /// `legacy`, `legacy-icpc`, `2025-09`.
    format: Format,
    /// Whether the package was uploaded. Otherwise it is stored in a configured directory.
    uploaded: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
    /// At most 32. Included only when a single problem is requested.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    statements: Vec<StatementView>,
}

/// A statement in one language.
#[derive(Serialize, ToSchema)]
struct StatementView {
    /// A language code, such as `en`.
    language: String,
    /// `tex`, `md`, `txt`, `pdf`, ...
    format: String,
    /// The content, if the format is textual. Only the problem's staff get its comments.
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<String>,
}

/// An invalid problem package.
#[derive(Serialize, ToSchema)]
struct BrokenView {
    /// Name of its directory.
    package: String,
    /// A stable, machine-readable error code.
    code: &'static str,
    /// Names the file and the rule that it violates.
    message: String,
}

impl Service {
    /// Lists the problems that are visible to the caller.
    pub fn problems(&self, caller: &Caller, query: &ProblemQuery) -> Result<ProblemList, Refusal> {
        caller.require_scope(Scope::Read)?;
        let search = query.search.as_deref().unwrap_or_default().to_lowercase();
        if search.len() > MAX_SEARCH_BYTES {
            return Err(Refusal::invalid(format!(
                "search must be at most {MAX_SEARCH_BYTES} bytes"
            ))
            .with_field("search"));
        }
        if query
            .limit
            .is_some_and(|limit| !(1..=MAX_PAGE).contains(&limit))
        {
            return Err(
                Refusal::invalid(format!("limit must be between 1 and {MAX_PAGE}"))
                    .with_field("limit"),
            );
        }
        let page = PageQuery {
            limit: query.limit,
            cursor: query.cursor.clone(),
        };
        let pager = page.to_pager::<String>("problems")?;
        let after = pager.after.as_ref();
        let (packages, unavailable) = self.problems.library.list_with_unavailable();
        let broken = self.broken_views(caller, query, unavailable)?;
        let mut found = Vec::new();
        for package in packages {
            let id = self.shortest_problem_id(caller, &package.id);
            if after.is_none_or(|after| id > *after)
                && query
                    .owner
                    .as_ref()
                    .is_none_or(|it| it == self.owner_of(&package.id))
                && matches_search(&id, &package, &search)
            {
                found.push((id, package));
            }
        }
        found.sort_unstable_by(|one, other| one.0.cmp(&other.0));
        let visible = found.iter().filter(|(_, it)| self.shows(caller, &it.id));
        let page = pager.page_of(visible, |it| it.0.clone());
        let page = page.map(|(_, it)| self.problem_view(caller, it));
        Ok(ProblemList {
            next_cursor: page.next_cursor,
            problems: page.items,
            broken,
        })
    }

    /// Lists invalid and lost packages. Fails if the list would lack a problem that is on its way.
    fn broken_views(
        &self,
        caller: &Caller,
        query: &ProblemQuery,
        mut unavailable: Vec<(ProblemId, PackageUnavailable)>,
    ) -> Result<Vec<BrokenView>, Refusal> {
        let invalid = self.problems.library.load_report().broken.into_iter();
        let invalid = invalid
            .filter(|_| caller.is_operator())
            .map(|it| BrokenView {
                package: it
                    .root
                    .file_name()
                    .unwrap_or_default()
                    .display()
                    .to_string(),
                code: it.code,
                message: it.message,
            });
        let mut all = Vec::from_iter(invalid);
        unavailable.retain(|(id, _)| {
            query
                .owner
                .as_ref()
                .is_none_or(|it| it == self.owner_of(id))
                && self.shows(caller, id)
        });
        for (id, why) in unavailable {
            let PackageUnavailable::Lost(lost) = why else {
                return Err(why.into());
            };
            all.push(BrokenView {
                package: self.shortest_problem_id(caller, &id),
                code: lost.code,
                // The details may name secret files.
                message: match self.manages(caller, self.owner_of(&id)) {
                    true => lost.message,
                    false => super::ProblemError::Lost.to_string(),
                },
            });
        }
        Ok(all)
    }

    /// Returns a problem with its statements.
    pub async fn read_problem(
        &self,
        caller: &Caller,
        name: &ProblemId,
    ) -> Result<ProblemView, Refusal> {
        let package = self.problem(caller, name).await?;
        let view = self.problem_view(caller, &package);
        let has_comments = self.is_problem_staff(caller, &package.id);
        let read = move |package: &ProblemPackage| {
            let all = package.statements.iter().take(MAX_STATEMENTS);
            all.map(|it| statement_view(&package.root, it, has_comments))
                .collect()
        };
        Ok(ProblemView {
            starter_code: self.starter_code(&package),
            statements: read_package(package, read).await?,
            ..view
        })
    }

    /// Returns the version in use of a problem, and its editable parts.
    pub async fn problem_definition(
        &self,
        caller: &Caller,
        name: &ProblemId,
    ) -> Result<(ContentHash, Definition), Refusal> {
        let package = self
            .problem_managed_by_caller(caller, name, Scope::Upload)
            .await?;
        Ok((package.hash, read_package(package, Definition::of).await?))
    }

    /// Returns a testcase by its number, from 1.
    pub async fn testcase(
        &self,
        caller: &Caller,
        name: &ProblemId,
        number: usize,
    ) -> Result<TestcaseContent, Refusal> {
        let package = self
            .problem_managed_by_caller(caller, name, Scope::Upload)
            .await?;
        let found = read_package(package, move |it| TestcaseContent::of(it, number)).await?;
        found.ok_or(Refusal::NoSuch("testcase"))
    }

    fn problem_view(&self, caller: &Caller, package: &ProblemPackage) -> ProblemView {
        let id = self.shortest_problem_id(caller, &package.id);
        let owner = self.owner_of(&package.id);
        let manages = self.manages(caller, owner);
        let mut warnings = Vec::new();
        if manages {
            warnings.extend(package.warnings.iter().map(ToString::to_string));
            warnings.extend(self.memory_warning(package));
        }
        let time_limit = package.shown_time_limit(self.problems.library.time_limit(package));
        let exposure = self.exposure(&package.id);
        let sources = manages.then(|| self.source_hashes(package));
        let sources = sources.unwrap_or_default();
        let embargo_until = package.about.embargo_until.clone();
        ProblemView {
            name: title(package),
            id,
            owner: owner.to_owned(),
            visibility: exposure.visibility(),
            seen_by: manages.then(|| exposure.seen_by(self.now())),
            embargo_until: embargo_until.filter(|_| exposure.is_embargoed(self.now())),
            show_failed_testcase: manages.then(|| {
                self.has_failed_testcase_setting(&package.id)
                    .unwrap_or(false)
            }),
            editable: manages && caller.scopes.contains(&Scope::Upload),
            time_limit_ms: time_limit.map(times::millis),
            memory_limit_bytes: self.shown_memory_bytes(package),
            output_limit_bytes: package.limits.output_bytes,
            testcase_count: package.testcases.len(),
            sample_count: package.testcases.iter().filter(|it| it.is_sample).count(),
            r#type: if package.kind.scoring {
                "scoring"
            } else {
                "pass-fail"
            },
            submit_answer: package.kind.submit_answer,
            input_file: package.input_file.clone(),
            output_file: package.output_file.clone(),
            function: package.function.clone(),
            starter_code: BTreeMap::new(),
            package: package.hash.to_string(),
            source_hash: sources.in_use.map(|hash| hash.to_string()),
            synced_source_hash: sources.replaced.map(|hash| hash.to_string()),
            format: package.format,
            uploaded: self.problems.library.is_uploaded(&package.id),
            warnings,
            statements: Vec::new(),
        }
    }
}

/// Returns the name of a problem. A package without one is named after its id, without the tenant.
pub(crate) fn title(package: &ProblemPackage) -> String {
    match package.id.split_tenant_and_name() {
        Some((_, name)) if package.name == package.id.as_str() => name.to_owned(),
        _ => package.name.clone(),
    }
}

/// Reads the files of a package on a thread that may block.
pub(super) async fn read_package<T: Send + 'static>(
    package: Arc<ProblemPackage>,
    read: impl FnOnce(&ProblemPackage) -> T + Send + 'static,
) -> Result<T, Refusal> {
    let read = supervision::blocking(move || read(&package)).await;
    read.map_err(|error| Refusal::internal("read a package", &error))
}

fn matches_search(id: &str, package: &ProblemPackage, search: &str) -> bool {
    if search.is_empty() {
        return true;
    }
    let names = package
        .names
        .values()
        .chain([&package.name])
        .chain(&package.about.keywords);
    let text = names
        .fold(id.to_owned(), |text, name| text + " " + name)
        .to_lowercase();
    search.split_whitespace().all(|word| text.contains(word))
}

fn statement_view(root: &Path, statement: &Statement, has_comments: bool) -> StatementView {
    let format = statement
        .path
        .extension()
        .and_then(|it| it.to_str())
        .unwrap_or_default();
    let text = matches!(format, "tex" | "md" | "txt" | "html").then(|| text(&statement.path));
    let shown = |text: String| match has_comments {
        true => text,
        false => statements::public_source(root, &statement.path, &text),
    };
    StatementView {
        language: statement.language.clone(),
        format: format.to_owned(),
        text: text.flatten().map(shown),
    }
}

fn text(path: &Path) -> Option<String> {
    let is_small = path
        .metadata()
        .is_ok_and(|it| it.len() <= MAX_STATEMENT_BYTES);
    is_small.then(|| judging::text::read(path).ok())?
}
