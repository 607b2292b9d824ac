//! Trials for the languages that have no typical program. Each uses the language's self-test and
//! the commands of its definition, with nothing precompiled.

use std::path::Path;
use std::sync::Arc;

use anyhow::anyhow;
use sandboxes::languages::{
    Artifact, ArtifactRule, BaseCompileLimits, Catalogue, Language, LanguageState, compile,
    self_test,
};
use sandboxes::native::{NativeBackend, NativeConfig};
use sandboxes::root::{HostFs, PasswdEntry, RootPlan};
use sandboxes::sandbox::{BOX_DIR, Backend, Slot, WORK_DIR};

use super::trial::{Trial, quoted};
use crate::problems;

/// The time limit of these problems in seconds. Some languages take a whole second to start.
const SECONDS: u32 = 10;

/// Creates the sandbox backend that is used to find each language's compile commands on this
/// machine.
pub(super) fn backend(catalogue: &Catalogue) -> anyhow::Result<NativeBackend> {
    let mut config = NativeConfig::new(RootPlan::default());
    let account = PasswdEntry {
        name: "bench".to_owned(),
        id: config.first_uid,
    };
    config.root = RootPlan::of_host(&HostFs::local(), catalogue, &[account]);
    Ok(NativeBackend::new(config)?)
}

/// Writes a problem for the language's self-test below `dir`; `None` when the language does not
/// work here.
pub(super) async fn trial(
    dir: &Path,
    backend: &NativeBackend,
    language: &Arc<Language>,
) -> anyhow::Result<Option<Trial>> {
    let slot = Slot::nth(0);
    let toolchain = match self_test(language, &HostFs::local(), backend, slot).await {
        LanguageState::On { toolchain, .. } => toolchain,
        LanguageState::Off { reason } => {
            anstream::eprintln!("{}: left out: {reason}", language.name);
            return Ok(None);
        }
    };
    let test = &language.self_test;
    let sources = toolchain.single_source(test.source.as_str());
    let plan = toolchain.compile_plan(&sources, &BaseCompileLimits::default())?;
    // The main class is known only after compiling.
    let mut sandbox = backend.prepare(slot).await?;
    let compiled = compile(&mut *sandbox, &plan).await?.result;
    let compiled = compiled.map_err(|failure| anyhow!("{}: {failure}", language.name))?;
    let artifact = Artifact::write(&tempfile::tempdir_in(dir)?.path().join("toy"), &compiled)?;
    sandbox.destroy().await?;
    let mut start = toolchain.run_plan(&artifact, problems::MEMORY_MIB << 20);

    let mut script = vec![r#"box=$PWD work=${PWD%/*}/work; cd "$work""#.to_owned()];
    for (name, text) in &language.compile_needs.files {
        script.push(format!(
            r#"printf %s {} >"$box"/{}"#,
            quoted(text),
            quoted(name)
        ));
    }
    let steps = plan.steps.iter();
    script.extend(steps.map(|step| command(language, &step.env, &step.args)));
    match language.artifact {
        ArtifactRule::Executable => start.args[0] = format!("{WORK_DIR}/program"),
        ArtifactRule::Files => script.push("box=$work/out".to_owned()),
        ArtifactRule::Sources => {}
    }
    let problem = format!("bench{}", language.id);
    let response = test.output.trim_end();
    let case = (test.input.clone(), response.to_owned());
    let cases = std::iter::repeat_n(case, problems::SUM_TESTCASES);
    problems::write_cases(&dir.join("problems"), &problem, SECONDS, cases)?;
    Ok(Some(Trial {
        name: language.name.clone(),
        language: language.id.clone(),
        problem,
        file: plan.sources[0].name.clone(),
        source: test.source.clone(),
        compile: script.join("\n"),
        run: command(language, &start.env, &start.args),
        // Self-tests may print white space after their answer.
        compare: format!("cmp --bytes={}", response.len()),
    }))
}

/// Converts a sandbox command to a shell command line for the host.
fn command(language: &Language, env: &[String], args: &[String]) -> String {
    let env = env.iter().filter_map(|variable| variable.split_once('='));
    let env = env.map(|(name, value)| format!("{name}={}", word(language, value)));
    let args = args.iter().map(|arg| word(language, arg));
    env.chain(args).collect::<Vec<_>>().join(" ")
}

/// Replaces the sandbox paths in an argument with the script's paths.
fn word(language: &Language, argument: &str) -> String {
    let mut word = quoted(argument)
        .replace(BOX_DIR, r#"'"$box"'"#)
        .replace(WORK_DIR, r#"'"$work"'"#);
    for mount in &language.host.mounts {
        if let Some(place) = HostFs::local().host_path_of(language, &mount.inside) {
            let place = quoted(&place.to_string_lossy());
            word = word.replace(&mount.inside, &format!("'{place}'"));
        }
    }
    word
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn shell_command_maps_sandbox_paths_to_local_directories() {
        let catalogue = Catalogue::load().unwrap();
        let args = ["sh", "-c", r#"printf '%s|' "$HOME" "$@""#, "sh"];
        let more = ["-I/box", "it's $x", "/box:/tmp/out", ""];
        let args: Vec<_> = args.into_iter().chain(more).map(str::to_owned).collect();
        let env = ["HOME=/tmp".to_owned()];
        let line = command(catalogue.get("c").unwrap(), &env, &args);
        let script = format!("box='/a box' work=/tmp/w\n{line}");
        let output = Command::new("sh").args(["-euc", &script]).output().unwrap();
        assert_eq!(
            String::from_utf8_lossy(&output.stdout),
            "/tmp/w|-I/a box|it's $x|/a box:/tmp/w/out||"
        );
    }
}
