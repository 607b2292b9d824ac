//! Tests of copying named files out, mounting host files and setting up start directories.

use std::assert_matches;
use std::fs::File;
use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;

use sandboxes::outcome::Exit;
use sandboxes::sandbox::{BackendError, Content, PlacedFile, RequestedFile, Run, Sandbox};

use crate::fixture::{TestBackend, action, one, text};

fn placed(path: &str, content: Content) -> PlacedFile {
    PlacedFile {
        path: path.to_owned(),
        content,
        executable: false,
    }
}

fn wanted(name: &str, max_bytes: u64, remove: bool) -> RequestedFile {
    RequestedFile {
        name: name.to_owned(),
        max_bytes,
        remove,
    }
}

async fn says(sandbox: &mut dyn Sandbox, run: Run) -> (Exit, String) {
    let outcome = one(sandbox, run).await;
    (outcome.exit, text(&outcome.stdout))
}

fn keeping(mut run: Run) -> Run {
    run.keep_work = true;
    run
}

/// Named files are returned up to the requested size, regardless of other files in the directory.
pub(crate) async fn named_files_are_read_from_the_sandbox(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    for kind in ["tree", "symlink"] {
        one(&mut *sandbox, keeping(action(&["make", kind]))).await;
    }
    let asked = [wanted("two", 1, false), wanted("absent", 9, true)];
    for _ in 0..2 {
        let taken = sandbox.take("/tmp", &asked).await.unwrap();
        let [two] = taken.as_slice() else {
            panic!("{taken:?}")
        };
        assert_eq!((two.path.as_str(), two.len), ("two", 2));
        assert_eq!(two.file.metadata().unwrap().len(), 1);
    }
    let removed = sandbox.take("/tmp", &[wanted("two", 9, true)]).await;
    assert_eq!(removed.unwrap().len(), 1);
    let gone = sandbox.take("/tmp", &[wanted("two", 9, true)]).await;
    assert_eq!(gone.unwrap().len(), 0);
    for (bad, what) in [("out", "symbolic link"), ("a", "directory")] {
        match sandbox.take("/tmp", &[wanted(bad, 9, true)]).await {
            Err(BackendError::Refused(reason)) => assert!(reason.contains(what), "{reason}"),
            other => panic!("{bad}: {other:?}"),
        }
    }
    for bad in ["../x", "a/b", ""] {
        let refused = sandbox.take("/tmp", &[wanted(bad, 9, false)]).await;
        assert!(matches!(refused, Err(BackendError::Refused(_))), "{bad}");
    }
    let refused = sandbox.take("/tmp/out", &[]).await;
    assert_matches!(refused, Err(BackendError::Refused(_)));
    sandbox.destroy().await.unwrap();
}

/// Programs start in a prepared directory, which is writable or read-only. The next run starts in
/// the work directory again.
pub(crate) async fn programs_start_in_a_populated_directory(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    for writable in [false, true] {
        let files = vec![
            placed("data.txt", Content::Bytes(b"numbers".to_vec())),
            placed("deep/er/x", Content::Bytes(vec![b'x'; 100_000])),
        ];
        sandbox.populate_dir(files, writable).await.unwrap();
        let read = keeping(action(&["cat", "data.txt"]));
        assert_eq!(
            says(&mut *sandbox, read).await,
            (Exit::Code(0), "numbers".to_owned())
        );
        let read = keeping(action(&["cat", "deep/er/x"]));
        assert_eq!(says(&mut *sandbox, read).await.1.len(), 100_000);
        // This fails in a read-only directory.
        let (exit, _) = says(&mut *sandbox, action(&["make", "tree"])).await;
        assert_eq!(exit == Exit::Code(0), writable);
        let (exit, _) = says(&mut *sandbox, action(&["cat", "data.txt"])).await;
        assert_eq!(exit, Exit::Code(1));
        let (exit, _) = says(&mut *sandbox, action(&["make", "tree"])).await;
        assert_eq!(exit, Exit::Code(0));
    }
    let escape = vec![placed("../x", Content::Bytes(Vec::new()))];
    let refused = sandbox.populate_dir(escape, true).await;
    assert_matches!(refused, Err(BackendError::Refused(_)));
    sandbox.destroy().await.unwrap();
}

/// Large host files are mounted, can together exceed the box's capacity and can be replaced.
pub(crate) async fn large_files_are_mounted_read_only(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    // Prefer the target directory, which does not exist in a virtual machine.
    let built = std::path::Path::new(env!("CARGO_TARGET_TMPDIR"));
    let dir = if built.is_dir() {
        tempfile::tempdir_in(built)
    } else {
        tempfile::tempdir()
    };
    let dir = dir.unwrap();
    let path = dir.path().join("large");
    for (round, mode) in [(0_u64, 0o644), (1, 0o644), (2, 0o600)] {
        // Copies of the sparse 300 MiB files would overflow the 512 MiB box. A file that is not
        // world-readable is copied, so that one is small.
        let size = if mode == 0o644 { 300 << 20 } else { 2 << 20 };
        let source = File::create(&path).unwrap();
        source.set_len(size + round).unwrap();
        source
            .set_permissions(std::fs::Permissions::from_mode(mode))
            .unwrap();
        let shown = Content::Shown(Arc::new(File::open(&path).unwrap()));
        let small = Content::Shown(crate::fixture::file(b"small"));
        let files = vec![placed("in/large", shown), placed("small", small)];
        sandbox.place(files).await.unwrap();
        let (exit, size_seen) = says(&mut *sandbox, action(&["size", "/box/in/large"])).await;
        assert_eq!(
            (exit, size_seen),
            (Exit::Code(0), format!("{}\n", size + round))
        );
        let small = says(&mut *sandbox, action(&["cat", "/box/small"])).await;
        assert_eq!(small, (Exit::Code(0), "small".to_owned()));
        let (exit, wrote) = says(&mut *sandbox, action(&["overwrite", "/box/in/large"])).await;
        assert_eq!((exit, wrote.as_str()), (Exit::Code(1), ""));
        std::fs::remove_file(&path).unwrap();
    }
    sandbox.destroy().await.unwrap();
}
