//! Keeps `gavel admin init` from protecting a data directory that the operator did not mean.

use std::io::ErrorKind;
use std::net::TcpListener;
use std::path::Path;

use anyhow::ensure;
use gavel_config::model::{Config, Paths};

use super::client::ServerOptions;

/// The configuration of the installed service.
pub(super) const INSTALLED_CONFIG: &str = "/etc/gavel/gavel.toml";

/// Fails if the directory is only the default, and the machine has a server with another one. Call
/// it once it is known that no server runs in the directory.
pub(super) fn ensure_intended(
    place: &ServerOptions,
    config: &Config,
    installed_config: &Path,
) -> anyhow::Result<()> {
    let is_named = place.data.is_some() || config.paths.data != Paths::default().data;
    if is_named {
        return Ok(());
    }
    let data = std::path::absolute(&config.paths.data)?;
    let data = judging::shell::quote(data);
    ensure!(
        !installed_config.exists(),
        "the installed service does not use {data}: add --data /var/lib/gavel for the service, or \
         --data {data} for a server of your own"
    );
    let listen = config.http.listen;
    let is_taken = TcpListener::bind(listen).is_err_and(|it| it.kind() == ErrorKind::AddrInUse);
    ensure!(
        !is_taken,
        "the server on {listen} does not use {data}, and would stay open: add --data with its \
         directory, or --data {data} for another server"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn default_directory_is_refused_beside_an_installed_service() {
        let dir = tempfile::tempdir().unwrap();
        let installed = dir.path().join("gavel.toml");
        let check = |flag: Option<&str>, setting: &str| {
            let place = ServerOptions {
                config: None,
                data: flag.map(Into::into),
                json: false,
            };
            let mut config = Config::default();
            config.http.listen.set_port(0);
            config.paths.data = setting.into();
            ensure_intended(&place, &config, &installed)
        };
        check(None, "data").unwrap();

        std::fs::write(&installed, "").unwrap();
        let refusal = check(None, "data").unwrap_err().to_string();
        assert!(refusal.contains("--data /var/lib/gavel"), "{refusal}");
        check(Some("data"), "data").unwrap();
        check(None, "/srv/gavel").unwrap();
    }
}
