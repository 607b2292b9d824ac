//! Copies or downloads jars, and puts them on the class path.

use std::fs::{self, File};
use std::io::Read;
use std::time::Duration;

use anyhow::{Context, ensure};
use judging::ids::ContentHash;

use super::building::Builder;
use super::items::Kind;
use super::tree;

const MAX_JAR_BYTES: u64 = 512 << 20;
const DOWNLOAD_TIMEOUT: Duration = Duration::from_mins(10);

impl Builder<'_> {
    pub(super) fn install_jars(&mut self) -> anyhow::Result<()> {
        // A directory from `--path` may have jars.
        self.build.class_path = tree::names(&self.directory)?;
        self.build.class_path.retain(|name| name.ends_with(".jar"));
        for jar in &self.recipe.jar {
            self.install_jar(jar)
                .with_context(|| format!("failed to add the jar {jar}"))?;
        }
        let names = self.build.class_path.iter();
        self.locked
            .libraries
            .extend(names.map(|name| (name.clone(), String::new())));
        Ok(())
    }

    fn install_jar(&mut self, jar: &str) -> anyhow::Result<()> {
        let location = match Vec::from_iter(jar.split(':'))[..] {
            [group, artifact, version] if !jar.contains('/') => format!(
                "{}/{}/{artifact}/{version}/{artifact}-{version}.jar",
                self.maven_repository.trim_end_matches('/'),
                group.replace('.', "/")
            ),
            _ => jar.to_owned(),
        };
        let path = location.split('?').next().unwrap_or_default();
        let stem = path
            .rsplit('/')
            .next()
            .unwrap_or_default()
            .trim_end_matches(".jar");
        let name =
            stem.replace(|it: char| !it.is_alphanumeric() && !".-".contains(it), "_") + ".jar";
        let source: Box<dyn Read> = match self.kept_jar(jar, &name) {
            Some(kept) => Box::new(File::open(kept)?),
            None => self.explain_kept(Kind::Jar, jar, self.open(&location))?,
        };
        let mut bytes = Vec::new();
        source.take(MAX_JAR_BYTES + 1).read_to_end(&mut bytes)?;
        ensure!(
            bytes.len() as u64 <= MAX_JAR_BYTES,
            "it is larger than 512 MiB"
        );
        // A complete zip archive ends with this record and a comment of at most 64 KiB.
        let mut end = bytes.windows(4).rev().take(66_000);
        ensure!(
            end.any(|it| it == b"PK\x05\x06"),
            "it is not a complete jar"
        );
        let hash = ContentHash::of(&bytes).to_string();
        self.check_kept(Kind::Jar, jar, &hash)?;
        let locked = self.recipe.locked.as_ref();
        let is_same = locked.is_none_or(|it| it.jar_hashes.contains(&hash));
        ensure!(is_same, "it differs from the locked jar");
        ensure!(!self.has(&name), "another jar has the name {name}");
        fs::write(self.directory.join(&name), bytes)?;
        self.locked.jar_hashes.push(hash);
        self.build.class_path.push(name);
        Ok(())
    }

    pub(super) fn open(&self, location: &str) -> anyhow::Result<Box<dyn Read>> {
        if !location.contains("://") {
            return Ok(Box::new(File::open(self.relative_to.join(location))?));
        }
        let config = ureq::Agent::config_builder()
            .timeout_global(Some(DOWNLOAD_TIMEOUT))
            .https_only(location.starts_with("https:"))
            .tls_config(gavel_service::tls::client_config());
        let response = config.build().new_agent().get(location).call()?;
        Ok(Box::new(response.into_body().into_reader()))
    }
}
