//! The Python fork server in a native sandbox.

use std::sync::Arc;
use std::time::Duration;

use sandboxes::languages::{SourceFile, Sources};
use sandboxes::sandbox::{Backend, Limits};

use crate::languages_support::*;

/// A run that is cancelled while its parent starts is killed as soon as it is released, usually
/// before it has received its streams.
#[test]
fn the_run_after_a_cancelled_one_is_forked() {
    with_native_backend(|backend| async move {
        let toolchain = toolchain(&*backend, "python3").await;
        let source = SourceFile::new("main.py", b"print(input())\n".to_vec());
        let sources = Sources {
            files: vec![source],
            ..Sources::default()
        };
        let home = tempfile::tempdir().unwrap();
        let artifact = artifact(&*backend, &toolchain, &sources, home.path()).await;
        let limits = Limits {
            wall: Duration::from_secs(30),
            ..limits()
        };
        let mut plan = toolchain.run_plan(&artifact, limits.memory_bytes);
        let rule = toolchain.language().run.fork_server.as_ref().unwrap();
        plan.options.fork_server = Some(Arc::clone(&rule.0));
        plan.options.is_one_of_many = true;
        for delay_ms in 1..=20 {
            let mut sandbox = backend.prepare(*SLOT).await.unwrap();
            sandbox.place(plan.place.clone()).await.unwrap();
            let cancelled = planned(&plan, "cancelled\n", limits.clone());
            sandbox.start(cancelled).await.unwrap();
            tokio::time::sleep(Duration::from_millis(delay_ms)).await;
            sandbox.cancel().await.unwrap();
            sandbox.finish().await.unwrap();
            let next = run_in(&mut *sandbox, planned(&plan, "next\n", limits.clone())).await;
            assert_eq!((next.forked, &*stdout(&next)), (true, "next\n"), "{next:?}");
            sandbox.destroy().await.unwrap();
        }
    });
}
