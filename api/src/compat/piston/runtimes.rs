//! Maps Gavel's languages to Piston's names and versions.

use std::cmp::Reverse;

use semver::{Version, VersionReq};
use serde::Serialize;

use super::packages::Package;
use gavel_service::{OfferedLanguage, Service};

#[derive(Serialize)]
pub(super) struct Runtime {
    pub(super) language: String,
    pub(super) version: String,
    aliases: Vec<String>,
    #[serde(skip)]
    pub(super) ours: OfferedLanguage,
}

impl Runtime {
    fn of(ours: OfferedLanguage) -> Self {
        let package = Package::of(ours.language.base_language_id());
        let mut aliases = match package {
            Some(package) => package.names().map(str::to_owned).collect(),
            None => [
                vec![ours.language.base_language_id().to_owned()],
                ours.language.aliases.clone(),
            ]
            .concat(),
        };
        let public_version = package.and_then(|it| it.versions().next());
        let public_version = public_version.unwrap_or("0.0.0");
        let mut version = ours.version.as_deref().unwrap_or(public_version).to_owned();
        if let Some(recipe) = ours.language.as_environment() {
            aliases.push(recipe.name.clone());
            // Several environments may have one toolchain, and each needs a version of its own.
            let own = recipe.piston_version.clone();
            version = own.unwrap_or_else(|| format!("{version}+{}", recipe.name.replace('_', "-")));
        }
        Self {
            language: aliases.remove(0),
            version,
            aliases,
            ours,
        }
    }

    /// Lists the runtimes. Environments are last, because clients take the first with a name.
    pub(super) fn all(service: &Service) -> Vec<Self> {
        let mut all = Vec::from_iter(service.offered_languages().map(Self::of));
        all.sort_by_key(|it| it.ours.language.as_environment().is_some());
        all
    }

    /// Finds the language `name` or the environment of it that best fits the npm-style `range`.
    pub(super) fn find(service: &Service, name: &str, range: &str) -> Option<Self> {
        let name = name.replace("visual basic", "visual-basic");
        let mut candidates = Vec::from_iter(Package::named(&name).map(|it| (it.ours, Some(it))));
        if candidates.is_empty() {
            let language = service.language_catalogue().get(&name)?;
            candidates.push((&language.id, Package::of(language.base_language_id())));
        }
        let fitting = candidates
            .into_iter()
            .filter_map(|(id, package)| Self::best_of(service, id, package, range));
        let (_, runtime) = fitting.min_by_key(|(fit, _)| Reverse(*fit))?;
        Some(runtime)
    }

    /// Chooses among the language `id` and its environments. The language also stands in for the
    /// versions of `package`.
    fn best_of(
        service: &Service,
        id: &str,
        package: Option<&Package>,
        range: &str,
    ) -> Option<(Fit, Self)> {
        let catalogue = service.language_catalogue();
        let id = &catalogue.get(id)?.id;
        let family = catalogue
            .submission_languages()
            .filter(|it| it.id == *id || it.base_language_id() == id);
        let runtimes = family
            .filter_map(|it| service.offered_language(&it.id))
            .map(Self::of);
        let ranked = runtimes.filter_map(|it| {
            let is_named = it.ours.language.id == *id;
            let rank = (
                it.fit(range, package.filter(|_| is_named))?,
                is_named,
                Version::parse(&it.version).ok(),
            );
            Some((rank, it))
        });
        ranked
            .max_by(|one, other| one.0.cmp(&other.0))
            .map(|((fit, ..), it)| (fit, it))
    }

    fn fit(&self, range: &str, stands_in_for: Option<&Package>) -> Option<Fit> {
        let language = &self.ours.language;
        if self.version == range || language.as_environment().is_some_and(|it| it.name == range) {
            return Some(Fit::Exact);
        }
        // An environment that is gone must not be replaced by one without its libraries.
        if range.contains('+') {
            return None;
        }
        let matches = |version: &str| Version::parse(version).is_ok_and(|it| is_in(&it, range));
        let minor = |version: &str| Version::parse(version).ok().map(|it| (it.major, it.minor));
        if matches(&self.version) {
            Some(Fit::InRange)
        } else if minor(range).is_some() && minor(range) == minor(&self.version) {
            Some(Fit::OtherPatch)
        } else {
            let is_pinned = stands_in_for?.versions().any(matches);
            is_pinned.then_some(Fit::HardCoded)
        }
    }
}

/// How well a runtime fits a requested version, worst first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    HardCoded,
    OtherPatch,
    InRange,
    Exact,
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
