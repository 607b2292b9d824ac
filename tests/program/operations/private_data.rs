//! Other users of the host cannot read a data directory, however it came to exist.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;
use std::process::Command;

use crate::common::backends;
use crate::common::people::admin;
use crate::common::server::{GAVEL, Options, Server};

fn mode(path: &Path) -> u32 {
    path.metadata().unwrap().mode() & 0o7777
}

fn create(path: &Path, mode: u32) {
    fs::create_dir_all(path).unwrap();
    fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
}

#[test]
fn directory_that_all_can_enter_is_closed() {
    for (before, after) in [(0o711, 0o700), (0o755, 0o700), (0o750, 0o750)] {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().join("data");
        admin(&data, "init");
        create(&data, before);
        admin(&data, "user list");
        assert_eq!(mode(&data), after, "{before:o}");
    }
}

#[test]
fn directory_that_others_need_stays_open_but_its_parts_are_closed() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path();
    for name in ["", "website", "packages"] {
        create(&data.join(name), 0o755);
    }
    let mut options = Options {
        data: Some(data.to_owned()),
        ..Options::default()
    };
    let lax_umask = ("BEFORE_START".to_owned(), "umask 022".to_owned());
    options.env.push(lax_umask);
    let _server = Server::start(options);
    let modes = ["", "website", "packages", "artifacts"].map(|name| mode(&data.join(name)));
    assert_eq!(modes, [0o755, 0o755, 0o700, 0o700]);
}

#[test]
fn temporary_files_of_a_judgement_are_private() {
    let dir = tempfile::tempdir().unwrap();
    let temporary = dir.path().join("tmp");
    create(dir.path(), 0o755);
    create(&temporary, 0o755);
    // The program's output is right if all users can reach none of the files that exist meanwhile.
    let program = format!(
        "read name; open=$(find {} -type d ! -perm -o=x -prune -o -type f -perm -o=r -print)\n\
         echo \"Hello, $name!$open\"\n",
        temporary.display()
    );
    fs::write(dir.path().join("look.sh"), program).unwrap();
    let judged = Command::new("sh")
        .args(["-c", "umask 022; exec \"$0\" \"$@\"", GAVEL])
        .args(["judge", "--backend", "trusted", "hello", "look.sh"])
        .env_clear()
        .env("PATH", "/usr/bin:/bin")
        .env("TMPDIR", &temporary)
        .current_dir(&dir)
        .output()
        .unwrap();
    assert!(judged.status.success(), "{judged:?}");
}

mod privileged {
    use super::*;
    use crate::common::http::get;

    #[test]
    fn root_with_restricted_has_private_data_and_precompiled_files() {
        assert!(rustix::process::geteuid().is_root(), "this test needs root");
        let dir = tempfile::tempdir().unwrap();
        create(dir.path(), 0o711);
        let mut options = backends::only("restricted", &[]);
        options.data = Some(dir.path().to_owned());
        let server = Server::start(options);
        assert_eq!(mode(dir.path()), 0o700);
        let metrics = get(server.url(), "/metrics").text;
        let mut lines = metrics.lines();
        let is_off = lines.find(|line| line.contains(r#"feature="prepared""#));
        assert!(is_off.unwrap().ends_with(" 0"), "{is_off:?}");
    }
}
