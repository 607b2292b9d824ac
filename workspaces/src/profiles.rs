//! Profiles are templates for workspaces, one TOML file each. Their keys are documented in
//! `docs/workspaces/workspaces.md#profiles`.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use judging::units::{Size, TimeSpan};
use serde::{Deserialize, Serialize};

use crate::config::HostConfig;

/// The profile of the sandbox in which repositories are cloned. Callers cannot request it.
pub(crate) const CLONE: &str = "clone";

/// Builds and tests a project. The bundled builders and the check of a claim use it.
pub(crate) const BUILD_SCRIPT: &str = include_str!("../profiles/build.sh");
/// The size limit of the instructions for an agent, in bytes.
pub const MAX_INSTRUCTIONS_BYTES: usize = 32 << 10;

/// The scripts that `serve.sh` needs. A profile that lists it gets them too.
const LAUNCHER: [&str; 10] = [
    "app_django.py",
    "app_django_settings.py",
    "app_launcher.py",
    "app_plans.py",
    "app_python.py",
    "app_site.py",
    "app_static.py",
    "app_status.py",
    "app_vite.py",
    "app_vite.mjs",
];

#[derive(rust_embed::RustEmbed)]
#[folder = "profiles/"]
struct Bundled;

/// A template for workspaces.
#[derive(Clone, Debug, Serialize, Deserialize, utoipa::ToSchema)]
#[schema(as = Profile)]
pub struct Offer {
    /// The name of the profile's file, without `.toml`.
    pub name: String,
    /// A human-readable description.
    pub description: String,
    /// Whether the profile serves an app on a port.
    pub app: bool,
    /// Whether the profile writes an app from a prompt with more than the offline template.
    #[serde(default)]
    pub generates: bool,
    /// Whether the profile can be used in a race.
    pub races: bool,
    /// Whether the URL of its app includes an access token.
    pub signed: bool,
    /// Why the profile cannot be used, if it is unavailable.
    pub unavailable: Option<String>,
    /// The programs that the profile needs and that were not installed when its host started.
    #[serde(default)]
    pub missing: Vec<String>,
    /// The instructions of its agent, if a race can replace them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub instructions: Option<String>,
}

/// An unreadable or invalid profile: the file name and the reason.
#[derive(Debug, thiserror::Error)]
#[error("{0}: {1}")]
pub struct ProfileError(String, String);

/// How a contender shows that its build is done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Finish {
    /// It rings the terminal bell.
    Bell,
    /// It exits with 0. Bells are ignored.
    Exit,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Profile {
    description: String,
    pub(crate) image: Option<String>,
    pub(crate) command: Vec<String>,
    pub(crate) serve: Vec<String>,
    files: Vec<String>,
    pub(crate) repository: Option<String>,
    pub(crate) env: BTreeMap<String, String>,
    pub(crate) memory: Size,
    pub(crate) cpus: usize,
    pub(crate) processes: u32,
    ttl: Option<TimeSpan>,
    pub(crate) max_ttl: TimeSpan,
    pub(crate) idle: Option<TimeSpan>,
    pub(crate) after_bell: TimeSpan,
    pub(crate) port: Option<u16>,
    pub(crate) health: String,
    pub(crate) ready_within: TimeSpan,
    pub(crate) restarts: u32,
    pub(crate) hide_dotfiles: bool,
    pub(crate) races: bool,
    signed: bool,
    pub(crate) hosts: Vec<String>,
    pub(crate) registries: bool,
    pub(crate) needs: Vec<String>,
    pub(crate) finish: Finish,
    pub(crate) check: Option<String>,
    #[serde(rename = "instructions")]
    instructions_file: Option<String>,
    /// The content of `instructions_file`.
    #[serde(skip)]
    pub(crate) instructions_text: Option<String>,
    pub(crate) cache: bool,
    pub(crate) hung_after: TimeSpan,
    /// Whether this is the sandbox that clones a repository.
    #[serde(skip)]
    pub(crate) clones: bool,
    pub(crate) secrets: Vec<String>,
    pub(crate) traffic: Size,
    pub(crate) requests: u64,
    pub(crate) spares: usize,
    pub(crate) record_input: bool,
    /// The names and contents of `files`.
    #[serde(skip)]
    pub(crate) contents: Vec<(String, Vec<u8>)>,
}

impl Default for Profile {
    fn default() -> Self {
        Self {
            description: String::new(),
            image: None,
            command: Vec::new(),
            serve: Vec::new(),
            files: Vec::new(),
            repository: None,
            env: BTreeMap::new(),
            memory: Size(4 << 30),
            cpus: 2,
            processes: 512,
            ttl: None,
            max_ttl: TimeSpan::secs(7 * 86_400),
            idle: None,
            after_bell: TimeSpan::secs(10),
            port: None,
            health: "/".to_owned(),
            ready_within: TimeSpan::secs(600),
            restarts: 3,
            hide_dotfiles: true,
            signed: false,
            races: true,
            hosts: Vec::new(),
            registries: false,
            needs: Vec::new(),
            finish: Finish::Bell,
            check: None,
            instructions_file: None,
            instructions_text: None,
            cache: true,
            hung_after: TimeSpan::secs(120),
            clones: false,
            secrets: Vec::new(),
            traffic: Size(4 << 30),
            requests: 10_000,
            spares: 0,
            record_input: false,
            contents: Vec::new(),
        }
    }
}

impl Profile {
    pub(crate) fn ttl(&self, is_app: bool) -> TimeSpan {
        self.ttl
            .unwrap_or(TimeSpan::secs(if is_app { 86_400 } else { 600 }))
            .min(self.max_ttl)
    }

    /// Whether its command is Gavel's script, which runs the project's tests itself.
    pub(crate) fn is_builder(&self) -> bool {
        self.command
            .get(1)
            .is_some_and(|it| it == "/tmp/gavel/build.sh")
            && self
                .contents
                .iter()
                .any(|it| it.1 == BUILD_SCRIPT.as_bytes())
    }

    pub(crate) fn generates(&self) -> bool {
        self.port.is_some() && !self.command.is_empty() && !self.is_template()
    }

    fn is_template(&self) -> bool {
        Bundled::get("generate.py")
            .is_some_and(|template| self.contents.iter().any(|it| it.1 == *template.data))
    }

    pub(crate) fn offer(&self, name: &str, config: &HostConfig) -> Offer {
        let missing = self
            .secrets
            .iter()
            .find(|name| !config.secrets.iter().any(|it| it.name == **name));
        Offer {
            name: name.to_owned(),
            description: self.description.clone(),
            app: self.port.is_some(),
            generates: self.generates(),
            instructions: self.instructions_text.clone(),
            signed: self.signed,
            missing: Vec::new(),
            races: self.races && !self.command.is_empty(),
            unavailable: missing.map(|secret| {
                if secret == crate::config::APP_MODEL_SECRET_NAME {
                    return format!("the profile {name} needs a model; set apps.model_url");
                }
                format!("the profile {name} needs the secret {secret} in workspaces.secrets")
            }),
        }
    }

    fn read(name: &str, file: impl Fn(&str) -> Result<Vec<u8>, String>) -> Result<Self, String> {
        let text = judging::text::decode(&file(&format!("{name}.toml"))?)
            .map_err(|error| error.to_string())?;
        let mut profile: Self = toml::from_str(&text).map_err(|error| error.to_string())?;
        let rules = [
            (
                name.chars()
                    .all(|it| it.is_ascii_alphanumeric() || "-_".contains(it)),
                "a profile name may contain only letters, digits, - and _",
            ),
            (
                !profile.command.is_empty() || !profile.serve.is_empty(),
                "command is missing",
            ),
            (
                profile.serve.is_empty() || profile.port.is_some(),
                "serve needs a port",
            ),
            (
                profile
                    .port
                    .is_none_or(|it| it >= 1024 && it != crate::egress_proxy::PORT),
                "port must be at least 1024 and must not be 3128",
            ),
            (
                profile.cpus > 0 && profile.processes > 0 && profile.memory.0 >= 8 << 20,
                "the limits must be at least one CPU, one process and 8MiB",
            ),
            (
                profile.health.starts_with('/') && profile.health.parse::<hyper::Uri>().is_ok(),
                "health must be a URL path that starts with /",
            ),
            (
                profile.hosts.iter().all(|it| !it.contains('/')),
                "hosts must be host names such as example.org, *.example.org or example.org:8443",
            ),
            (
                profile.needs.len() <= 16
                    && profile
                        .needs
                        .iter()
                        .all(|it| !it.is_empty() && !it.contains(['/', ' '])),
                "needs must be at most 16 program names",
            ),
            (
                profile.hung_after.0.as_secs() > 0,
                "hung_after must be at least 1s",
            ),
            (profile.restarts <= 100, "restarts must be at most 100"),
            (profile.spares <= 16, "spares must be at most 16"),
        ];
        rules
            .iter()
            .try_for_each(|(holds, rule)| holds.ok_or(*rule))?;
        profile.read_files(file)?;
        Ok(profile)
    }

    fn read_files(&mut self, file: impl Fn(&str) -> Result<Vec<u8>, String>) -> Result<(), String> {
        let file = |name: &str| {
            judging::run_spec::check_path(name).map_err(|error| error.to_string())?;
            file(name)
        };
        if self.files.iter().any(|it| it == "serve.sh") {
            self.files.extend(LAUNCHER.map(str::to_owned));
        }
        for name in &self.files {
            self.contents.push((name.clone(), file(name)?));
        }
        if let Some(name) = &self.instructions_file {
            let text =
                judging::text::decode(&file(name)?).map_err(|error| format!("{name}: {error}"))?;
            if text.len() > MAX_INSTRUCTIONS_BYTES {
                return Err(format!("{name} must be at most 32 KiB"));
            }
            self.instructions_text = Some(text);
        }
        Ok(())
    }
}

/// Loads the bundled profiles and those in `own`. A file in `own` overrides a bundled file of the
/// same name.
pub(crate) fn load(own: Option<&Path>) -> Result<BTreeMap<String, Arc<Profile>>, ProfileError> {
    let mut names: Vec<String> = Bundled::iter().map(String::from).collect();
    if let Some(own) = own {
        let listed = own
            .read_dir()
            .map_err(|error| ProfileError(own.display().to_string(), error.to_string()))?;
        names.extend(
            listed
                .flatten()
                .map(|it| it.file_name().to_string_lossy().into_owned())
                .filter(|it| !it.starts_with('.')),
        );
    }
    let file = |name: &str| match own.map(|it| it.join(name)).filter(|it| it.exists()) {
        Some(path) => std::fs::read(path).map_err(|error| format!("{name}: {error}")),
        None => Bundled::get(name)
            .map(|it| it.data.into_owned())
            .ok_or(format!("{name} is missing from the profile directory")),
    };
    let read = |name: &str| {
        Ok((
            name.to_owned(),
            Arc::new(
                Profile::read(name, file)
                    .map_err(|why| ProfileError(format!("{name}.toml"), why))?,
            ),
        ))
    };
    names
        .iter()
        .filter_map(|it| it.strip_suffix(".toml"))
        .map(read)
        .collect()
}
