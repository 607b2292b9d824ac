//! The environment variables that adapt development tools to a workspace.

use std::path::Path;

use sandboxes::root::GeneratedRootFile;

use super::active_sandbox::OWN;
use crate::egress_proxy::{PORT, PROGRESS_URL};
use crate::profiles::Profile;
use crate::registries::AllowedPackageRegistries;

/// A command may write the cause of its failure to this file.
pub(super) const FAILURE_FILE: &str = "/tmp/.gavel-failure";
/// A command that succeeds may write a remark for its result to this file.
pub(super) const NOTE_FILE: &str = "/tmp/.gavel-note";
/// `build.sh` writes `started` or `none` to this file when it comes to the tests.
pub(super) const TESTS_FILE: &str = "/tmp/.gavel-tests";
/// The instructions for an agent, if its profile has any.
pub(super) const INSTRUCTIONS_FILE: &str = "/tmp/gavel/instructions.md";
const NODE_WATCHER: &str = "/etc/gavel-watch.cjs";
const CERTIFICATES: &str = "/etc/ssl/certs/ca-certificates.crt";

const CONSTANT: &[(&str, &str)] = &[
    ("HOME", "/tmp"),
    ("USER", "builder"),
    ("LANG", "C.UTF-8"),
    ("TERM", "xterm-256color"),
    ("GAVEL_PROGRESS_URL", PROGRESS_URL),
    ("GAVEL_FAILURE_FILE", FAILURE_FILE),
    ("GAVEL_NOTE_FILE", NOTE_FILE),
    ("GAVEL_TESTS_FILE", TESTS_FILE),
    ("GAVEL_INSTRUCTIONS_FILE", INSTRUCTIONS_FILE),
    ("NO_PROXY", "localhost,127.0.0.1"),
    ("no_proxy", "localhost,127.0.0.1"),
    // A pager would wait for a key until the time is up.
    ("GIT_PAGER", "cat"),
    ("PAGER", "cat"),
    // The sandbox has no inotify.
    ("CHOKIDAR_USEPOLLING", "1"),
    ("WATCHPACK_POLLING", "true"),
    ("WATCHFILES_FORCE_POLLING", "true"),
    ("DOTNET_USE_POLLING_FILE_WATCHER", "1"),
    // Package managers should ask for packages only, and within the proxy's connection limit.
    ("npm_config_update_notifier", "false"),
    ("PIP_DISABLE_PIP_VERSION_CHECK", "1"),
    ("UV_CONCURRENT_DOWNLOADS", "16"),
];

/// Returns the file of the native root that makes `fs.watch` of Node.js poll.
pub(super) fn node_watcher() -> GeneratedRootFile {
    GeneratedRootFile {
        inside: NODE_WATCHER.into(),
        bytes: include_bytes!("watch.cjs").to_vec(),
        mode: 0o644,
    }
}

/// Returns the environment of a workspace. A later entry overrides an earlier one.
pub(super) fn of(
    profile: &Profile,
    registries: &AllowedPackageRegistries,
    path: &str,
    memory_bytes: u64,
) -> Vec<(String, String)> {
    let proxy = format!("http://127.0.0.1:{PORT}");
    let prompt = format!("{OWN}/prompt");
    let mut all = CONSTANT.to_vec();
    all.extend([("PATH", path), ("GAVEL_PROMPT_FILE", &prompt)]);
    all.extend(["HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"].map(|it| (it, &*proxy)));
    if profile.registries {
        all.extend(registries.environment());
        // These clients bring their own certificates, and would not trust a company's mirror.
        if profile.image.is_none()
            && registries.has_https_mirror()
            && Path::new(CERTIFICATES).exists()
        {
            all.extend(
                ["NODE_EXTRA_CA_CERTS", "PIP_CERT", "SSL_CERT_FILE"].map(|it| (it, CERTIFICATES)),
            );
        }
    }
    let mut all = Vec::from_iter(all.iter().map(|it| (it.0.to_owned(), it.1.to_owned())));
    all.extend(profile.env.clone());
    for (name, mut options) in runtime_options(profile, memory_bytes) {
        options.extend(profile.env.get(name).map(|own| format!(" {own}")));
        all.push((name.to_owned(), options));
    }
    all
}

/// Returns the lists of options that a profile's `env` extends instead of replacing.
fn runtime_options(profile: &Profile, memory_bytes: u64) -> Vec<(&'static str, String)> {
    // The JVM reads neither the proxy variables nor HOME, and cannot see its cgroup.
    let java = format!(
        "-Dhttp.proxyHost=127.0.0.1 -Dhttp.proxyPort={PORT} \
         -Dhttps.proxyHost=127.0.0.1 -Dhttps.proxyPort={PORT} \
         -Duser.home=/tmp -XX:MaxRAM={memory_bytes}"
    );
    let mut all = vec![
        ("JAVA_TOOL_OPTIONS", java),
        // Maven 3.9 ignores the JVM's proxy without this.
        (
            "MAVEN_OPTS",
            "-Daether.connector.http.useSystemProperties=true".to_owned(),
        ),
        ("GRADLE_OPTS", "-Dorg.gradle.vfs.watch=false".to_owned()),
    ];
    if profile.image.is_none() {
        all.push(("NODE_OPTIONS", format!("--require {NODE_WATCHER}")));
    }
    all
}
