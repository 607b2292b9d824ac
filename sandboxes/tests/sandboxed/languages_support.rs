//! Helpers for the language tests: one native backend at a time, and programs from `testdata/`.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock, Mutex, PoisonError};
use std::time::Duration;

use sandboxes::languages::{
    Artifact, BaseCompileLimits, Catalogue, CompileReport, LanguageState, RunPlan, SourceFile,
    Sources, Toolchain, compile, self_test,
};
use sandboxes::native::{NativeBackend, NativeConfig};
use sandboxes::outcome::Outcome;
use sandboxes::root::{Bind, HostFs, PasswdEntry, RootPlan};
use sandboxes::sandbox::{Backend, Limits, Run, Sandbox, Slot};

pub(crate) const MIB: u64 = 1024 * 1024;
/// The slot for all of these tests. The test runner may run two processes concurrently, each on its
/// own CPU.
pub(crate) static SLOT: LazyLock<Slot> = LazyLock::new(|| {
    let turn = std::env::var("NEXTEST_TEST_GLOBAL_SLOT").ok();
    let turn: u32 = turn.and_then(|turn| turn.parse().ok()).unwrap_or(0);
    let processors = std::thread::available_parallelism().map_or(1, |count| count.get() as u32);
    Slot {
        index: 0,
        cpu: turn % processors,
    }
});

/// Returns the user of [`SLOT`], which differs from those of other test processes and daemons.
pub(crate) fn uid() -> u32 {
    1_000_000 + std::process::id()
}

pub(crate) static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());

/// Runs `test` with a new native backend. Tests in one binary run one at a time because they
/// measure time.
pub(crate) fn with_native_backend<F: Future<Output = ()>>(
    test: impl FnOnce(Arc<NativeBackend>) -> F,
) {
    with_native_backend_and_binds(Vec::new(), test);
}

/// Like [`with_native_backend`], with additional bind mounts.
pub(crate) fn with_native_backend_and_binds<F: Future<Output = ()>>(
    binds: Vec<Bind>,
    test: impl FnOnce(Arc<NativeBackend>) -> F,
) {
    let _turn = ONE_AT_A_TIME.lock().unwrap_or_else(PoisonError::into_inner);
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    runtime.block_on(async {
        let mut root = root();
        root.binds.extend(binds);
        let config = NativeConfig {
            first_uid: uid(),
            ..NativeConfig::new(root)
        };
        let backend = Arc::new(NativeBackend::new(config).unwrap());
        test(backend).await;
    });
}

pub(crate) fn root() -> RootPlan {
    let account = PasswdEntry {
        name: "program0".to_owned(),
        id: uid(),
    };
    RootPlan::of_host(&HostFs::local(), &Catalogue::load().unwrap(), &[account])
}

/// Self-tests a language in the backend and returns its toolchain. A disabled language fails the
/// test.
pub(crate) async fn toolchain(backend: &dyn Backend, id: &str) -> Arc<Toolchain> {
    let catalogue = Catalogue::load().unwrap();
    match self_test(catalogue.get(id).unwrap(), &HostFs::local(), backend, *SLOT).await {
        LanguageState::On {
            toolchain,
            version,
            start_up,
        } => {
            eprintln!(
                "{id}: {version}, {}, starts in {start_up:?}",
                toolchain.variant()
            );
            toolchain
        }
        LanguageState::Off { reason } => {
            panic!("{id} is off: {reason}; deploy/languages installs it")
        }
    }
}

/// Reads a file or directory in `testdata/` as sources.
pub(crate) fn sources(path: &Path) -> Sources {
    let mut files = Vec::new();
    if path.is_dir() {
        for entry in std::fs::read_dir(path).unwrap() {
            let path = entry.unwrap().path();
            files.push(SourceFile::new(name(&path), std::fs::read(&path).unwrap()));
        }
        files.sort_by(|left, right| left.name.cmp(&right.name));
    } else {
        files.push(SourceFile::new(name(path), std::fs::read(path).unwrap()));
    }
    Sources {
        files,
        ..Default::default()
    }
}

pub(crate) fn name(path: &Path) -> String {
    path.file_name().unwrap().to_str().unwrap().to_owned()
}

pub(crate) fn testdata(directory: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../testdata")
        .join(directory)
}

/// Compiles in a fresh sandbox.
pub(crate) async fn compile_sources(
    backend: &dyn Backend,
    toolchain: &Toolchain,
    sources: &Sources,
) -> CompileReport {
    let plan = toolchain
        .compile_plan(sources, &BaseCompileLimits::default())
        .unwrap();
    let mut sandbox = backend.prepare(*SLOT).await.unwrap();
    let report = compile(&mut *sandbox, &plan).await.unwrap();
    sandbox.destroy().await.unwrap();
    report
}

/// Compiles sources that must compile, and stores the artifact in `home`.
pub(crate) async fn artifact(
    backend: &dyn Backend,
    toolchain: &Toolchain,
    sources: &Sources,
    home: &Path,
) -> Artifact {
    let report = compile_sources(backend, toolchain, sources).await;
    let compiled = report
        .result
        .unwrap_or_else(|failure| panic!("{failure}\n{}", report.message));
    Artifact::write(&home.join(&compiled.language), &compiled).unwrap()
}

/// Returns the default limits: 1 s of CPU time, 3 s of wall time, 256 MiB, 1 MiB of output and 64
/// processes.
pub(crate) fn limits() -> Limits {
    Limits {
        cpu: Duration::from_secs(1),
        wall: Duration::from_secs(3),
        memory_bytes: 256 * MIB,
        output_bytes: MIB,
        stderr_bytes: 4096,
        processes: 64,
        open_files: 256,
        file_bytes: 64 * MIB,
    }
}

pub(crate) fn planned(plan: &RunPlan, stdin: &str, limits: Limits) -> Run {
    Run {
        executable: plan.executable.clone(),
        args: plan.args.clone(),
        env: plan.env.clone(),
        stdin: Some(Arc::new(input(stdin))),
        interaction: None,
        limits: Limits {
            processes: limits.processes.max(plan.processes),
            ..limits
        },
        keep_work: false,
        starts_in_box: false,
        options: plan.options.clone(),
    }
}

fn input(text: &str) -> File {
    let path = tempfile::NamedTempFile::new().unwrap();
    path.as_file().write_all(text.as_bytes()).unwrap();
    // Make it world-readable like a testcase, because opening `/dev/stdin` checks the file's
    // permissions.
    let everybody_reads = std::os::unix::fs::PermissionsExt::from_mode(0o644);
    path.as_file().set_permissions(everybody_reads).unwrap();
    File::open(path.path()).unwrap()
}

/// Executes one run in an existing sandbox.
pub(crate) async fn run_in(sandbox: &mut dyn Sandbox, run: Run) -> Outcome {
    sandbox.start(run).await.unwrap();
    sandbox.finish().await.unwrap()
}

pub(crate) fn stdout(outcome: &Outcome) -> String {
    let bytes = outcome.stdout.bytes().unwrap();
    String::from_utf8_lossy(&bytes).into_owned()
}
