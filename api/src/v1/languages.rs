//! Lists the languages and their availability.

use std::collections::BTreeSet;

use actix_web::web;
use actors::pool::Pools;
use actors::toolchains::ToolchainState;
use sandboxes::languages::Language;
use serde::Serialize;
use utoipa::ToSchema;

use crate::middleware::identity::Authenticated;
use gavel_server::system::System;

/// All languages.
#[derive(Serialize, ToSchema)]
pub(crate) struct Languages {
    /// Sorted by id.
    languages: Vec<LanguageView>,
}

/// A language.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct LanguageView {
    /// The language id, as in the ICPC Contest API.
    #[schema(example = "cpp")]
    id: String,
    name: String,
    aliases: Vec<String>,
    extensions: Vec<String>,
    /// Whether these extensions select this language when none is specified. False for an
    /// alternative implementation of a language.
    detected: bool,
    /// `on`, `off`, or `testing` while its self-test is running.
    state: &'static str,
    /// The output of the toolchain's version command.
    #[serde(skip_serializing_if = "Option::is_none")]
    version: Option<String>,
    /// The reason why the language is off.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    /// The multiplier for a problem's time limit.
    time_factor: f64,
    /// The state in each pool. Submissions run in a pool where the language is on.
    pools: Vec<InPoolView>,
}

/// The state of a language in one pool.
#[derive(Serialize, ToSchema)]
pub(crate) struct InPoolView {
    /// `container`, `microvm` or `trusted`.
    pool: &'static str,
    /// `on`, `off` or `testing`.
    state: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    version: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    /// True while files that speed up compilation or startup are being precompiled.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    preparing: bool,
}

/// Lists the languages.
#[utoipa::path(get, path = "/api/v1/languages", operation_id = "list_languages", tag = "languages", responses((status = 200, body = Languages)))]
pub(crate) async fn list(
    system: web::Data<System>,
    Authenticated(_counted): Authenticated,
) -> web::Json<Languages> {
    let languages = system.catalogue.languages();
    let languages = match system.judging() {
        Some(half) => languages
            .map(|language| view(&half.pools, language))
            .collect(),
        None => {
            let spoken = spoken(&system);
            languages
                .map(|language| elsewhere(&spoken, language))
                .collect()
        }
    };
    web::Json(Languages { languages })
}

/// Returns the languages that the live judgehosts support.
fn spoken(system: &System) -> BTreeSet<String> {
    let mut spoken = BTreeSet::new();
    if let Some(gateway) = system.gateway() {
        gateway.wire.members.each(|member| {
            spoken.extend(member.state.languages.iter().cloned());
        });
    }
    spoken
}

/// Describes a language on a gateway, which has no pools of its own.
fn elsewhere(spoken: &BTreeSet<String>, language: &Language) -> LanguageView {
    let on = spoken.contains(&language.id);
    let reason = "no live judgehost supports this language";
    LanguageView {
        id: language.id.clone(),
        name: language.name.clone(),
        aliases: language.aliases.clone(),
        extensions: language.extensions.clone(),
        detected: language.detect,
        state: if on { "on" } else { "off" },
        version: None,
        reason: (!on).then(|| reason.to_owned()),
        time_factor: language.time_factor,
        pools: Vec::new(),
    }
}

fn view(pools: &Pools, language: &Language) -> LanguageView {
    let state = pools
        .language(&language.id)
        .unwrap_or(ToolchainState::Testing);
    let (state, version, reason) = words(&state);
    let pools = pools.all().iter().filter_map(|pool| {
        let (_, here) = pool.toolchains().state(&language.id)?;
        let (state, version, reason) = words(&here);
        Some(InPoolView {
            pool: pool.kind().name(),
            state,
            version,
            reason,
            preparing: pool.toolchains().is_preparing(&language.id),
        })
    });
    LanguageView {
        id: language.id.clone(),
        name: language.name.clone(),
        aliases: language.aliases.clone(),
        extensions: language.extensions.clone(),
        detected: language.detect,
        state,
        version,
        reason,
        time_factor: language.time_factor,
        pools: pools.collect(),
    }
}

fn words(state: &ToolchainState) -> (&'static str, Option<String>, Option<String>) {
    match state {
        ToolchainState::Testing => ("testing", None, None),
        ToolchainState::On { toolchain, .. } => ("on", Some(toolchain.version().to_owned()), None),
        ToolchainState::Off { reason } => ("off", None, Some(reason.clone())),
    }
}
