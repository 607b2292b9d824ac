//! The languages one can submit in: whether they work here, and why not.

use std::collections::BTreeSet;

use actix_web::web;
use actors::pool::Pools;
use actors::toolchains::ToolchainState;
use sandboxes::languages::Language;
use serde::Serialize;
use utoipa::ToSchema;

use crate::service::Caller;
use crate::system::System;

/// All languages.
#[derive(Serialize, ToSchema)]
pub(crate) struct Languages {
    /// By id.
    languages: Vec<LanguageView>,
}

/// A language.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct LanguageView {
    /// As the ICPC Contest API spells it.
    #[schema(example = "cpp")]
    id: String,
    name: String,
    aliases: Vec<String>,
    extensions: Vec<String>,
    /// Whether such a file means this language when nobody names one; not for a second implementation of a language.
    detected: bool,
    /// `on`, `off`, or `testing` while its self-test has not ended.
    state: &'static str,
    /// What its version command printed.
    #[serde(skip_serializing_if = "Option::is_none")]
    version: Option<String>,
    /// Why it is off.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    /// What a problem's time limit is multiplied with.
    time_factor: f64,
    /// The same for each pool: work goes where a language is on.
    pools: Vec<InPoolView>,
}

/// A language behind the wall of one pool.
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
    /// Set while something is being made that will make compiling or starting faster.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    preparing: bool,
}

/// Lists the languages.
#[utoipa::path(get, path = "/api/v1/languages", operation_id = "list_languages", tag = "languages", responses((status = 200, body = Languages)))]
pub(crate) async fn list(system: web::Data<System>, _counted: Caller) -> web::Json<Languages> {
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

/// The languages of the judgehosts that are there.
fn spoken(system: &System) -> BTreeSet<String> {
    let mut spoken = BTreeSet::new();
    if let Some(gateway) = system.gateway() {
        gateway.wire.members.each(|member| {
            spoken.extend(member.state.languages.iter().cloned());
        });
    }
    spoken
}

/// A language as a gateway knows it.
fn elsewhere(spoken: &BTreeSet<String>, language: &Language) -> LanguageView {
    let on = spoken.contains(&language.id);
    let reason = "no judgehost that speaks it has been heard of lately";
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
