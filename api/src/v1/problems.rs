//! Lists and reads problems.

use std::path::Path;
use std::sync::Arc;

use actix_web::web;
use judging::ids::ProblemId;
use judging::packages::{Format, ProblemPackage, Statement};
use serde::Serialize;
use utoipa::ToSchema;

use crate::error::ApiError;
use crate::middleware::identity::Authenticated;
use gavel_server::system::System;
use gavel_service::views::times;
use gavel_service::{Caller, Scope};

/// The text of a statement larger than this is omitted from the response.
const STATEMENT_CAP: u64 = 1 << 20;

/// All problems.
#[derive(Serialize, ToSchema)]
pub(crate) struct Problems {
    /// Sorted by id.
    problems: Vec<ProblemView>,
    /// Invalid packages, which cannot be used for judging.
    broken: Vec<BrokenView>,
}

/// A problem.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ProblemView {
    id: String,
    name: String,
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
    /// Content hash of the package.
    package: String,
    /// `legacy`, `legacy-icpc`, `2025-09`.
    format: Format,
    /// Whether the package was uploaded. Otherwise it is stored in a configured directory.
    uploaded: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
    /// Included only when a single problem is requested.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    statements: Vec<StatementView>,
}

/// A statement in one language.
#[derive(Serialize, ToSchema)]
pub(crate) struct StatementView {
    /// A language code, such as `en`.
    language: String,
    /// `tex`, `md`, `txt`, `pdf`, ...
    format: String,
    /// The content, if the format is textual.
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<String>,
}

/// An invalid problem package.
#[derive(Serialize, ToSchema)]
pub(crate) struct BrokenView {
    /// Name of its directory.
    package: String,
    /// A stable, machine-readable error code.
    code: &'static str,
    /// Names the file and the rule that it violates.
    message: String,
}

/// Lists the problems.
#[utoipa::path(get, path = "/api/v1/problems", operation_id = "list_problems", tag = "problems", responses((status = 200, body = Problems)))]
pub(crate) async fn list(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
) -> Result<web::Json<Problems>, ApiError> {
    caller.needs(Scope::Read)?;
    let problems = system
        .problems
        .list()
        .iter()
        .filter(|package| system.service().shows(&caller, &package.id))
        .map(|package| view(&system, &caller, package))
        .collect();
    let broken = system
        .problems
        .report()
        .broken
        .into_iter()
        .filter(|_| caller.is_operator())
        .map(|broken| BrokenView {
            package: base_name(&broken.root),
            code: broken.code,
            message: broken.message,
        });
    Ok(web::Json(Problems {
        problems,
        broken: broken.collect(),
    }))
}

/// Returns a problem with its statements.
#[utoipa::path(get, path = "/api/v1/problems/{id}", operation_id = "read_problem", tag = "problems", params(("id" = String, Path, description = "a problem's id")),
    responses((status = 200, body = ProblemView), (status = 404, body = crate::error::ErrorBody)))]
pub(crate) async fn read(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> Result<web::Json<ProblemView>, ApiError> {
    let package = system
        .service()
        .problem(&caller, &ProblemId(id.into_inner()))?;
    let mut problem = view(&system, &caller, &package);
    problem.statements = web::block(move || statements(&package.statements))
        .await
        .map_err(|error| ApiError::internal("read a statement", &error))?;
    Ok(web::Json(problem))
}

fn view(system: &System, caller: &Caller, package: &Arc<ProblemPackage>) -> ProblemView {
    ProblemView {
        id: package.id.to_string(),
        name: package.name.clone(),
        time_limit_ms: system.problems.time_limit(package).map(times::millis),
        memory_limit_bytes: package.limits.memory_bytes,
        output_limit_bytes: package.limits.output_bytes,
        testcase_count: package.testcases.len(),
        sample_count: package
            .testcases
            .iter()
            .filter(|testcase| testcase.is_sample)
            .count(),
        r#type: if package.kind.scoring {
            "scoring"
        } else {
            "pass-fail"
        },
        submit_answer: package.kind.submit_answer,
        package: package.hash.to_string(),
        format: package.format,
        uploaded: system.problems.is_uploaded(&package.id),
        warnings: package
            .warnings
            .iter()
            .filter(|_| caller.is_operator())
            .map(ToString::to_string)
            .collect(),
        statements: Vec::new(),
    }
}

fn statements(statements: &[Statement]) -> Vec<StatementView> {
    statements
        .iter()
        .map(|statement| {
            let format = statement
                .path
                .extension()
                .and_then(|extension| extension.to_str())
                .unwrap_or_default();
            let plain = matches!(format, "tex" | "md" | "txt" | "html");
            StatementView {
                language: statement.language.clone(),
                format: format.to_owned(),
                text: plain.then(|| text(&statement.path)).flatten(),
            }
        })
        .collect()
}

fn text(path: &Path) -> Option<String> {
    let small = std::fs::metadata(path).is_ok_and(|metadata| metadata.len() <= STATEMENT_CAP);
    if small {
        std::fs::read_to_string(path).ok()
    } else {
        None
    }
}

fn base_name(path: &Path) -> String {
    path.file_name()
        .map(|name| name.to_string_lossy().into_owned())
        .unwrap_or_default()
}
