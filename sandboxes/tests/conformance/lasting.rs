//! A test of long-lived sandboxes. Their other tests need a server, but this one also runs with
//! cgroup v2 and without root.

use sandboxes::root::{Bind, RootPlan};
use sandboxes::workspace::{Command, WorkspaceFactory, WorkspaceFactoryConfig, WorkspaceSandbox};

async fn exit_of(sandbox: &WorkspaceSandbox, script: &str) -> i32 {
    let command = Command {
        args: ["/busybox", "sh", "-ec", script].map(str::to_owned).into(),
        env: Vec::new(),
        cpus: vec![0],
    };
    sandbox.start(command).await.unwrap().wait().await.unwrap()
}

#[tokio::test]
async fn workspace_has_a_terminal_files_ports_and_limits() {
    let config = WorkspaceFactoryConfig {
        root: RootPlan::default(),
        memory_bytes: 256 << 20,
        gives_way: true,
        docker: None,
        directory: std::env::temp_dir(),
    };
    let shell = Bind {
        host: std::fs::canonicalize("/bin/busybox").unwrap(),
        inside: "/busybox".into(),
        is_directory: false,
    };
    let (sandbox, _master) = WorkspaceFactory::open(config)
        .unwrap()
        .create(None, vec![shell])
        .await
        .unwrap();
    sandbox.set_limits(32 << 20, 8).unwrap();
    assert_eq!(exit_of(&sandbox, "test -t 0; echo 7 >kept").await, 0);
    assert_eq!(
        exit_of(&sandbox, "read code </work/kept; exit $code").await,
        7
    );
    assert_ne!(exit_of(&sandbox, "echo >/outside").await, 0);

    let listener = sandbox.listen(3000).await.unwrap();
    let client = sandbox.connect(3000).await.unwrap();
    assert_eq!(
        listener.accept().await.unwrap().1,
        client.local_addr().unwrap()
    );

    let eat = |size: &str| format!("exec /busybox dd if=/dev/zero of=/dev/null count=1 bs={size}");
    assert_eq!(exit_of(&sandbox, &eat("8M")).await, 0);
    assert_eq!(exit_of(&sandbox, &eat("64M")).await, 128 + 9);
    let fork = |times| "/busybox sleep 100 & ".repeat(times);
    assert_eq!(exit_of(&sandbox, &fork(3)).await, 0);
    assert_ne!(exit_of(&sandbox, &fork(9)).await, 0);
    sandbox.destroy().await;
}
