//! Tests of copying files into and out of sandboxes, and of their isolation between runs.

use std::assert_matches;
use std::io::Read;
use std::sync::Arc;

use sandboxes::outcome::Exit;
use sandboxes::sandbox::{
    BackendError, CollectLimits, CollectedFile, Content, PlacedFile, Run, Sandbox,
};

use crate::fixture::{TestBackend, WORK_FILES, action, by_path, file, one, text, within_ms};

const COLLECT: CollectLimits = CollectLimits {
    files: 100,
    total_bytes: 16 << 20,
};

fn keeping(mut run: Run) -> Run {
    run.keep_work = true;
    run
}

async fn does(sandbox: &mut dyn Sandbox, run: Run) -> String {
    let outcome = one(sandbox, run).await;
    let output = text(&outcome.stdout);
    assert_eq!(
        (outcome.exit, outcome.stop),
        (Exit::Code(0), None),
        "{output} {outcome:?}"
    );
    output
}

/// Files of one run are not visible to the next, unless the host asks to keep them.
pub(crate) async fn runs_leave_each_other_nothing(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    for _ in 0..2 {
        does(&mut *sandbox, action(&["make", "tree"])).await;
        does(&mut *sandbox, action(&["find"])).await;
    }
    does(&mut *sandbox, keeping(action(&["make", "tree"]))).await;
    assert_eq!(sandbox.collect("/tmp", COLLECT).await.unwrap().len(), 2);
    assert_eq!(
        one(&mut *sandbox, action(&["make", "tree"])).await.exit,
        Exit::Code(1)
    );
    does(&mut *sandbox, action(&["make", "tree"])).await;
    sandbox.destroy().await.unwrap();
}

/// Nothing that one run leaves in shared memory is visible to the next.
pub(crate) async fn shared_memory_is_wiped(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    for _ in 0..2 {
        does(
            &mut *sandbox,
            action(&["open", "/dev/shm/left", "/tmp/left"]),
        )
        .await;
        // This fails if the file already exists.
        does(&mut *sandbox, action(&["fill", "10"])).await;
        let outcome = one(&mut *sandbox, action(&["leave"])).await;
        assert_ne!(outcome.exit, Exit::Signal(9));
    }
    sandbox.destroy().await.unwrap();
}

/// Nothing one submission leaves is visible to another.
pub(crate) async fn sandboxes_leave_each_other_nothing(test_backend: Arc<TestBackend>) {
    for _ in 0..2 {
        let mut sandbox = test_backend.sandbox().await;
        does(&mut *sandbox, keeping(action(&["make", "tree"]))).await;
        sandbox
            .place(vec![PlacedFile {
                path: "once".into(),
                content: Content::Bytes(b"x".to_vec()),
                executable: false,
            }])
            .await
            .unwrap();
        sandbox.destroy().await.unwrap();
        let next = action(&["open", "/box/once", "/tmp/two", "/tmp/a"]);
        test_backend.succeeds(next).await;
    }
}

fn contents(files: &mut [CollectedFile]) -> Vec<(String, String, bool)> {
    files
        .iter_mut()
        .map(|collected| {
            let mut text = String::new();
            collected.file.read_to_string(&mut text).unwrap();
            assert_eq!(text.len() as u64, collected.len);
            (collected.path.clone(), text, collected.executable)
        })
        .collect()
}

/// Files that a run leaves can be collected with their content and mode.
pub(crate) async fn kept_work_can_be_collected(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    does(&mut *sandbox, keeping(action(&["make", "tree"]))).await;
    let mut files = sandbox.collect("/tmp", COLLECT).await.unwrap();
    let expected = [("a/b/one", "1", false), ("two", "22", true)];
    assert_eq!(
        contents(&mut files),
        expected.map(|(path, text, x)| (path.to_owned(), text.to_owned(), x))
    );
    let mut files = sandbox.collect("/tmp/a/b", COLLECT).await.unwrap();
    assert_eq!(contents(&mut files)[0].0, "one");
    sandbox.destroy().await.unwrap();
}

/// A reset creates the requested directories and removes the files of the previous run.
pub(crate) async fn work_is_reset_with_directories(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    for _ in 0..3 {
        sandbox.reset_work(&["feedback", "a"]).await.unwrap();
        // `mkdir a` fails because the directory exists.
        assert_eq!(
            one(&mut *sandbox, keeping(action(&["make", "tree"])))
                .await
                .exit,
            Exit::Code(1)
        );
        sandbox.reset_work(&["feedback"]).await.unwrap();
        does(&mut *sandbox, keeping(action(&["make", "tree"]))).await;
    }
    for bad in ["../x", "a/b", "", ".."] {
        assert!(
            matches!(
                sandbox.reset_work(&[bad]).await,
                Err(BackendError::Refused(_))
            ),
            "{bad}"
        );
    }
    sandbox.destroy().await.unwrap();
}

/// Placed files have the requested content and mode, and programs cannot change them.
pub(crate) async fn placed_files_are_read_only(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    let program = Content::File(Arc::clone(&crate::programs::programs().actions));
    let large = vec![b'l'; 300_000];
    let placed = |path: &str, content, executable| PlacedFile {
        path: path.to_owned(),
        content,
        executable,
    };
    sandbox
        .place(vec![
            placed("in/deep/small", Content::Bytes(b"small".to_vec()), false),
            placed("large", Content::Bytes(large), false),
            placed("from-file", Content::File(file(b"of the host")), false),
            placed("program", program, true),
        ])
        .await
        .unwrap();
    let inside = |args: &[&str]| {
        let mut run = by_path("/box/program");
        run.args.extend(args.iter().map(|text| (*text).to_owned()));
        run
    };
    assert_eq!(
        does(&mut *sandbox, inside(&["cat", "/box/in/deep/small"])).await,
        "small"
    );
    assert_eq!(
        does(&mut *sandbox, inside(&["cat", "/box/large"]))
            .await
            .len(),
        300_000
    );
    assert_eq!(
        does(&mut *sandbox, inside(&["cat", "/box/from-file"])).await,
        "of the host"
    );
    // Placing a file again replaces it.
    sandbox
        .place(vec![placed(
            "from-file",
            Content::Bytes(b"anew".to_vec()),
            false,
        )])
        .await
        .unwrap();
    assert_eq!(
        does(&mut *sandbox, inside(&["cat", "/box/from-file"])).await,
        "anew"
    );
    sandbox.start(by_path("/box/large")).await.unwrap();
    assert_matches!(
        sandbox.finish().await,
        Err(BackendError::NotExecutable { .. })
    );
    sandbox.destroy().await.unwrap();
}

/// Paths cannot escape the box.
pub(crate) async fn paths_cannot_escape_the_box(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    for path in ["../x", "/x", "a/../../x", "", "a//b", ".", "a/."] {
        let placed = PlacedFile {
            path: path.to_owned(),
            content: Content::Bytes(Vec::new()),
            executable: false,
        };
        assert!(
            matches!(
                sandbox.place(vec![placed]).await,
                Err(BackendError::Refused(_))
            ),
            "{path}"
        );
    }
    for path in ["/etc", "/tmp/../etc", "/tmpx", "tmp", "/tmp/nothing"] {
        assert!(
            matches!(
                sandbox.collect(path, COLLECT).await,
                Err(BackendError::Refused(_))
            ),
            "{path}"
        );
    }
    does(&mut *sandbox, action(&["nothing"])).await;
    sandbox.destroy().await.unwrap();
}

/// Links and other non-regular files are refused.
pub(crate) async fn links_and_pipes_are_refused(test_backend: Arc<TestBackend>) {
    for kind in ["symlink", "directory-link", "pipe"] {
        let mut sandbox = test_backend.sandbox().await;
        does(&mut *sandbox, keeping(action(&["make", kind]))).await;
        let error = sandbox.collect("/tmp", COLLECT).await.unwrap_err();
        assert!(
            matches!(error, BackendError::Refused(_))
                && error.to_string().contains("not a regular file"),
            "{error}"
        );
        if kind == "directory-link" {
            assert_matches!(
                sandbox.collect("/tmp/link", COLLECT).await,
                Err(BackendError::Refused(_))
            );
        }
        sandbox.destroy().await.unwrap();
    }
}

/// Collected files are limited in number and size. Holes in sparse files count.
pub(crate) async fn collections_are_bounded(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    does(&mut *sandbox, keeping(action(&["make", "tree"]))).await;
    let one_file = CollectLimits {
        files: 1,
        total_bytes: 1000,
    };
    assert_matches!(
        sandbox.collect("/tmp", one_file).await,
        Err(BackendError::Refused(_))
    );
    let two_bytes = CollectLimits {
        files: 10,
        total_bytes: 2,
    };
    assert_matches!(
        sandbox.collect("/tmp", two_bytes).await,
        Err(BackendError::Refused(_))
    );
    sandbox.reset_work(&[]).await.unwrap();
    let mut sparse = keeping(action(&["make", "sparse"]));
    sparse.limits.file_bytes = 16 << 20;
    does(&mut *sandbox, sparse).await;
    let ten = CollectLimits {
        files: 10,
        total_bytes: 10 << 20,
    };
    assert_matches!(
        sandbox.collect("/tmp", ten).await,
        Err(BackendError::Refused(_))
    );
    assert_eq!(
        sandbox.collect("/tmp", COLLECT).await.unwrap()[0].len,
        12 << 20
    );
    sandbox.destroy().await.unwrap();
}

/// Paths that are too long to be placed later, such as classes in a very long package, are refused
/// when they are collected.
pub(crate) async fn paths_that_cannot_be_placed_are_refused(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    does(&mut *sandbox, keeping(action(&["make", "long-path"]))).await;
    let error = sandbox.collect("/tmp", COLLECT).await.unwrap_err();
    assert!(matches!(error, BackendError::Refused(_)), "{error}");
    sandbox.destroy().await.unwrap();
}

/// Files in the work directory have their own size limit. Reaching it is not reported as exceeding
/// the output limit.
pub(crate) async fn large_files_are_not_output(test_backend: Arc<TestBackend>) {
    let mut run = action(&["fill", "8000000"]);
    (run.limits.output_bytes, run.limits.file_bytes) = (1000, 8_000_000);
    assert_eq!(test_backend.succeeds(run).await, "Success\n");
    let mut run = action(&["fill", "8000001"]);
    (run.limits.output_bytes, run.limits.file_bytes) = (1000, 8_000_000);
    assert_eq!(test_backend.succeeds(run).await, "File too large\n");
}

/// The size of the work directory is limited.
pub(crate) async fn work_size_is_capped(test_backend: Arc<TestBackend>) {
    let mut run = action(&["fill", "64000000"]);
    run.limits.file_bytes = 1 << 30;
    let output = test_backend.succeeds(run).await;
    assert_eq!(output, "No space left on device\n");
}

/// The number of files in the work directory is limited.
pub(crate) async fn work_file_count_is_capped(test_backend: Arc<TestBackend>) {
    let output = test_backend.succeeds(action(&["many", "100000"])).await;
    let made: u64 = output
        .split(|c: char| !c.is_ascii_digit())
        .find_map(|word| word.parse().ok())
        .unwrap();
    assert!(
        output.contains("No space left on device") && made < WORK_FILES,
        "{output}"
    );
}

/// A work directory with many or deeply nested files is wiped.
pub(crate) async fn many_files_are_wiped(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    for _ in 0..2 {
        does(&mut *sandbox, action(&["many", "1500"])).await;
        does(&mut *sandbox, keeping(action(&["deep", "200"]))).await;
        sandbox.reset_work(&[]).await.unwrap();
        does(&mut *sandbox, keeping(action(&["nothing"]))).await;
        assert!(sandbox.collect("/tmp", COLLECT).await.unwrap().is_empty());
    }
    sandbox.destroy().await.unwrap();
}

/// Wiping many or deeply nested files does not count towards the time of the next run.
pub(crate) async fn run_after_many_files_ends_promptly(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    one(&mut *sandbox, action(&["many", "1500"])).await;
    one(&mut *sandbox, keeping(action(&["deep", "200"]))).await;
    sandbox.reset_work(&[]).await.unwrap();
    let outcome = one(&mut *sandbox, keeping(action(&["nothing"]))).await;
    assert!(outcome.wall < within_ms(500), "{outcome:?}");
    sandbox.destroy().await.unwrap();
}
