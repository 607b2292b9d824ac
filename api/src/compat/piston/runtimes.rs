//! Maps Gavel's languages to Piston's names and versions.

use semver::{Version, VersionReq};
use serde::Serialize;

use gavel_service::{Offered, Service};

/// Gavel's id, the version on Piston's public server (which clients hard-code), and Piston's name
/// and aliases.
const KNOWN: [(&str, &str, &str); 18] = [
    ("python3", "3.10.0", "python py python3 py3"),
    (
        "javascript",
        "18.15.0",
        "javascript js node-js node-javascript",
    ),
    ("typescript", "5.0.3", "typescript ts node-ts tsc"),
    ("java", "15.0.2", "java"),
    ("c", "10.2.0", "c gcc"),
    ("cpp", "10.2.0", "c++ cpp g++"),
    ("csharp", "6.12.0", "csharp cs c# mono"),
    ("go", "1.16.2", "go golang"),
    ("rust", "1.68.2", "rust rs"),
    ("php", "8.2.3", "php"),
    ("ruby", "3.0.1", "ruby rb ruby3"),
    ("kotlin", "1.8.20", "kotlin kt"),
    ("swift", "5.3.3", "swift"),
    ("bash", "5.2.0", "bash sh"),
    ("r", "4.1.1", "rscript r"),
    ("sqlite", "3.36.0", "sqlite3 sqlite sql"),
    ("perl", "5.36.0", "perl pl"),
    ("lua", "5.4.4", "lua"),
];

#[derive(Serialize)]
pub(super) struct Runtime {
    pub(super) language: String,
    pub(super) version: String,
    aliases: Vec<String>,
    #[serde(skip)]
    public_version: &'static str,
    #[serde(skip)]
    pub(super) ours: Offered,
}

impl Runtime {
    pub(super) fn of(ours: Offered) -> Self {
        let known = KNOWN.iter().find(|(id, ..)| *id == ours.language.id);
        let mut aliases = match known {
            Some((.., names)) => names.split(' ').map(str::to_owned).collect(),
            None => [
                vec![ours.language.id.clone()],
                ours.language.aliases.clone(),
            ]
            .concat(),
        };
        let public_version = known.map_or("0.0.0", |(_, version, _)| version);
        Self {
            language: aliases.remove(0),
            version: ours
                .version
                .clone()
                .unwrap_or_else(|| public_version.to_owned()),
            aliases,
            public_version,
            ours,
        }
    }

    /// Finds a runtime by name, if its version or that of the public server matches the npm-style
    /// `range`.
    pub(super) fn find(service: &Service, name: &str, range: &str) -> Option<Self> {
        let known = KNOWN
            .iter()
            .find(|(.., names)| names.split(' ').any(|it| it == name));
        let found = Self::of(
            service
                .offered(known.map_or(name, |(id, ..)| id))
                .filter(|it| !it.language.internal)?,
        );
        [&found.version, found.public_version]
            .iter()
            .flat_map(|it| Version::parse(it))
            .any(|it| is_in(&it, range))
            .then_some(found)
    }
}

fn is_in(version: &Version, range: &str) -> bool {
    let holds = |bound: &str| {
        // In Cargo's syntax a bare version also matches later ones.
        let sign = if bound.starts_with(|it: char| it.is_ascii_digit()) {
            "="
        } else {
            ""
        };
        VersionReq::parse(&[sign, bound].concat()).is_ok_and(|it| it.matches(version))
    };
    let range = range
        .replace("= ", "=")
        .replace("> ", ">")
        .replace("< ", "<");
    range
        .split("||")
        .any(|all| all.split_whitespace().all(holds))
}
