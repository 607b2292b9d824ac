//! Points package managers at the operator's mirrors.

use url::{Position, Url};

use super::AllowedPackageRegistries;

/// The variables from which clients read the URL of each registry.
const VARIABLES: [(&str, &str); 8] = [
    ("npm", "npm_config_registry"),
    ("npm", "pnpm_config_registry"),
    ("npm", "YARN_NPM_REGISTRY_SERVER"),
    ("npm", "COREPACK_NPM_REGISTRY"),
    ("pypi", "PIP_INDEX_URL"),
    ("pypi", "UV_DEFAULT_INDEX"),
    ("maven", "MVNW_REPOURL"),
    ("go", "GOPROXY"),
];

/// The configuration files of clients that have no such variable, by registry and path.
const FILES: [(&str, &str, &str); 4] = [
    ("maven", "/tmp/.m2/settings.xml", MAVEN),
    ("maven", "/tmp/.gradle/init.d/maven.gradle", GRADLE),
    (
        "gradle",
        "/tmp/.gradle/init.d/plugins.gradle",
        GRADLE_PLUGINS,
    ),
    ("cargo", "/tmp/.cargo/config.toml", CARGO),
];

const MAVEN: &str = "<settings><mirrors><mirror>
  <id>mirror</id><mirrorOf>central</mirrorOf><url>{url}</url>
</mirror></mirrors></settings>
";

const CARGO: &str = "source.crates-io.replace-with = 'mirror'
source.mirror.registry = 'sparse+{url}'
";

const GRADLE: &str = "def redirect = { repositories ->
  repositories.withType(MavenArtifactRepository).all { one ->
    if (one.url?.host in ['repo.maven.apache.org', 'repo1.maven.org']) {
      one.url = '{url}'
      if (one.hasProperty('allowInsecureProtocol')) one.allowInsecureProtocol = true
    }
  }
}
settingsEvaluated { settings ->
  redirect(settings.pluginManagement.repositories)
  if (settings.hasProperty('dependencyResolutionManagement')) {
    redirect(settings.dependencyResolutionManagement.repositories)
  }
}
allprojects { project ->
  redirect(project.buildscript.repositories)
  redirect(project.repositories)
}
";

const GRADLE_PLUGINS: &str = "settingsEvaluated { settings ->
  def repositories = settings.pluginManagement.repositories
  repositories.removeAll { it.name == 'Gradle Central Plugin Repository' }
  repositories.maven { one ->
    one.url = '{url}'
    if (one.hasProperty('allowInsecureProtocol')) one.allowInsecureProtocol = true
  }
}
";

impl AllowedPackageRegistries {
    pub(crate) fn environment(&self) -> Vec<(&'static str, &str)> {
        let mut all = Vec::from_iter(VARIABLES.iter().filter_map(|(registry, name)| {
            Some((
                *name,
                self.mirrors.get(registry)?.as_str().trim_end_matches('/'),
            ))
        }));
        if let Some(url) = self.mirrors.get("pypi").filter(|it| it.scheme() == "http") {
            all.push((
                "PIP_TRUSTED_HOST",
                &url[Position::BeforeHost..Position::AfterPort],
            ));
        }
        all
    }

    /// Returns the absolute paths and contents of configuration files.
    pub(crate) fn files(&self) -> impl Iterator<Item = (String, Vec<u8>)> {
        FILES.into_iter().filter_map(|(registry, path, text)| {
            let url = self.mirrors.get(registry).map(Url::as_str)?;
            Some((path.to_owned(), text.replace("{url}", url).into_bytes()))
        })
    }
}
