//! Applies a standalone run's `launch` and sanitizers to its toolchain, its run plan and its
//! output.
//!
//! **Invariant**: a changed definition has its own digest, so its programs are cached separately.

use std::sync::Arc;

use judging::evidence::Exit;
use judging::judgements::RunReport;
use judging::outputs::{OutputCompleteness, STDERR, STDOUT};
use judging::run_spec::{DefinitionChanges, RunSpec, signal_description};
use judging::verdicts::Verdict;
use sandboxes::languages::{CompileStep, Language, RunPlan, Toolchain};
use sandboxes::sandbox::{BOX_DIR, Content, Executable, PlacedFile};

const SHELL: &str = "/bin/sh";
/// Limits the address space to `$0` KiB. The C library gives each thread a stack as large as a
/// finite stack limit, which would otherwise be all of the memory.
const LIMITING: &str =
    r#"ulimit -Ss unlimited 2>/dev/null || ulimit -Ss 8192; ulimit -v "$0" && exec "$@""#;
/// The leak check of `AddressSanitizer` needs `ptrace`, and would fail every program. All runs get
/// this variable, because a script may compile and start a program itself.
const NO_LEAK_CHECK: &str = "LSAN_OPTIONS=detect_leaks=0";

/// Returns the sanitizers that the standalone run's compiler options name.
fn sanitizers(spec: &RunSpec) -> impl Iterator<Item = &str> {
    let options = spec.compiler_options.iter();
    options
        .filter_map(|it| it.strip_prefix("-fsanitize="))
        .flat_map(|it| it.split(','))
}

/// Returns the toolchain with its definition changed as the standalone run needs.
pub(super) fn toolchain(default: Arc<Toolchain>, spec: &RunSpec) -> Arc<Toolchain> {
    let is_sanitized = sanitizers(spec).next().is_some();
    let unchanged = DefinitionChanges::default();
    let changes = spec.launch.changes.as_deref();
    let Some(changes) = changes.or(is_sanitized.then_some(&unchanged)) else {
        return default;
    };
    let mut language = Language::clone(default.language());
    change_compiling(&mut language, changes);
    if is_sanitized {
        // A sanitizer replaces functions of the shared C library.
        for list in language
            .variants
            .iter_mut()
            .flat_map(|it| it.lists.values_mut())
        {
            list.retain(|arg| arg != "-static");
        }
    }
    let run = &mut language.run.args;
    if !changes.run.is_empty() {
        run.clone_from(&changes.run);
    }
    remove(run, &changes.without);
    extend_class_path(run, &changes.class_path);
    language.extensions.extend(changes.extension.clone());
    let described = format!("{}{changes:?}{is_sanitized}", language.digest);
    language.digest = blake3::hash(described.as_bytes()).to_hex().to_string();
    Arc::new(default.with_language(&Arc::new(language)))
}

fn change_compiling(language: &mut Language, changes: &DefinitionChanges) {
    if !changes.compile.is_empty() {
        language.compile = vec![CompileStep {
            args: changes.compile.clone(),
            per_source: false,
            variants: Vec::new(),
        }];
        language.dialects.clear();
    }
    for variant in &mut language.variants {
        variant.lists.extend(changes.lists.clone());
    }
    if language.dialects.iter().any(|it| it.lists == changes.lists) {
        language.fall_back_to_newest_dialect();
    }
    language.dialects.retain(|it| it.lists != changes.lists);
    let prepared = language.prepare.iter();
    let prepared = prepared.filter(|it| Some(&it.name) == changes.precompiled.as_ref());
    let lists = prepared.flat_map(|it| it.lists.keys());
    let mut flags: Vec<_> = lists.map(|name| format!("{{{name}}}")).collect();
    flags.extend(changes.flags.iter().cloned());
    // Compilers do not run in the directory of the sources.
    let absolute = |path: &String| match path.starts_with('/') {
        true => path.clone(),
        false => format!("{BOX_DIR}/{path}"),
    };
    let class_path: Vec<_> = changes.class_path.iter().map(absolute).collect();
    for step in &mut language.compile {
        remove(&mut step.args, &changes.without);
        insert_before_options(&mut step.args, &flags);
        extend_class_path(&mut step.args, &class_path);
    }
}

fn remove(args: &mut Vec<String>, prefixes: &[String]) {
    args.retain(|arg| !prefixes.iter().any(|prefix| arg.starts_with(prefix)));
}

fn insert_before_options(args: &mut Vec<String>, more: &[String]) {
    if let Some(at) = args.iter().position(|arg| arg == "{options}") {
        args.splice(at..at, more.iter().cloned());
    }
}

/// Keeps what is on the class path already, such as the libraries of an environment.
fn extend_class_path(args: &mut Vec<String>, paths: &[String]) {
    if paths.is_empty() {
        return;
    }
    let flag = args.iter().rposition(|arg| arg == "-cp");
    match flag.and_then(|at| args.get_mut(at + 1)) {
        Some(value) => *value = format!("{value}:{}", paths.join(":")),
        None => insert_before_options(args, &["-cp".to_owned(), paths.join(":")]),
    }
}

/// Returns the plan that starts the standalone run's program.
pub(super) fn plan(mut plan: RunPlan, spec: &RunSpec) -> RunPlan {
    if spec.launch.hides_judge {
        remove(&mut plan.env, &["ONLINE_JUDGE=".into(), "DOMJUDGE=".into()]);
        remove(
            &mut plan.args,
            &["-DONLINE_JUDGE=".into(), "-DDOMJUDGE=".into()],
        );
    }
    plan.args.splice(1..1, spec.runtime_options.clone());
    if !plan.env.iter().any(|it| it.starts_with("LSAN_OPTIONS=")) {
        plan.env.push(NO_LEAK_CHECK.to_owned());
    }
    // These reserve terabytes of address space. The limit on resident memory still applies.
    let reserves =
        sanitizers(spec).any(|it| matches!(it, "address" | "leak" | "memory" | "thread"));
    let Some(bytes) = spec.launch.address_space_bytes.filter(|_| !reserves) else {
        return plan;
    };
    let shell = Executable::Path(SHELL.into());
    if let Executable::File(file) = std::mem::replace(&mut plan.executable, shell) {
        plan.place.push(PlacedFile {
            path: "program".to_owned(),
            content: Content::File(file),
            executable: true,
        });
        plan.args[0] = format!("{BOX_DIR}/program");
    }
    let limiting = [SHELL, "-c", LIMITING, &(bytes / 1024).to_string()].map(str::to_owned);
    plan.args.splice(..0, limiting);
    plan
}

/// Appends the line that a shell writes after a fatal signal, if the outputs then fit in
/// `remaining`.
pub(super) fn report_signal(run: &mut RunReport, spec: &RunSpec, remaining: u64) {
    let (Some(command), Verdict::Rte, Exit::Signal(signal)) =
        (&spec.launch.shell_command, run.verdict, run.evidence.exit)
    else {
        return;
    };
    let description = signal_description(signal);
    let line = format!("run: line 1:     2 {description:<23} {command}\n");
    let used: usize = run.attachments.iter().map(|it| it.content.len()).sum();
    let name =
        OutputCompleteness::Whole.attachment_name(if spec.joins_errors { STDOUT } else { STDERR });
    if (used + line.len()) as u64 <= remaining
        && let Some(output) = run.attachments.iter_mut().find(|it| it.name == name)
    {
        output.content.extend(line.as_bytes());
    }
}
