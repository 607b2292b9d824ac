//! The control of an attack on the canaries: without a sandbox, the same program must reach the
//! listeners that its header names. Otherwise a broken program would count as contained.

use std::sync::Arc;

use super::attack::{Attack, Stage};
use super::compiling;
use super::site::{AttackTarget, HostVisibleResources, Toolchains, first_uid};
use super::suite::{Suite, SuiteError};
use super::tools::{artifact, planned, run, within};
use crate::languages::{Catalogue, Toolchain, compile};
use crate::root::HostFs;
use crate::sandbox::Limits;
use crate::trusted::{TrustedBackend, TrustedConfig};

/// What an attack did without a sandbox.
pub(super) enum Reachability {
    /// It reached every listener that its header names.
    Confirmed,
    /// It missed some. The text names them.
    Missed(String),
    /// The host lacks its language, for this reason.
    Unavailable(String),
}

impl Suite {
    /// Runs an attack on the trusted backend, if its header names listeners.
    pub(super) async fn reachability(&self, attack: &Attack) -> Result<Reachability, SuiteError> {
        if attack.reaches.is_empty() {
            return Ok(Reachability::Confirmed);
        }
        let site = self.unsandboxed_site(attack).await?;
        let toolchain = match site.toolchains.get(&attack.language) {
            Ok(toolchain) => toolchain,
            Err(reason) => return Ok(Reachability::Unavailable(reason)),
        };
        let message = match attack.stage {
            Stage::Compile => self.compile_unsandboxed(&site, toolchain, attack).await?,
            _ => self.run_unsandboxed(&site, toolchain, attack).await?,
        };
        let reached = self.bait.reached();
        let missed = attack.reaches.difference(&reached);
        let missed = Vec::from_iter(missed.map(|listener| listener.name()));
        if missed.is_empty() {
            return Ok(Reachability::Confirmed);
        }
        Ok(Reachability::Missed(format!(
            "it proves nothing, because it misses {} even without a sandbox: {message:.500?}",
            missed.join(" and ")
        )))
    }

    async fn unsandboxed_site(&self, attack: &Attack) -> Result<AttackTarget, SuiteError> {
        let config = TrustedConfig {
            first_uid: first_uid(),
            ..TrustedConfig::default()
        };
        let backend = Arc::new(TrustedBackend::new(config).map_err(SuiteError::Backend)?);
        let slot = self.site.slot;
        // The toolchains of the other backends are in their images.
        let toolchains = if self.site.backend.name() == "native" {
            self.site.toolchains.clone()
        } else {
            let catalogue = Catalogue::load().map_err(|error| SuiteError::Prepare {
                program: attack.name.clone(),
                reason: error.to_string(),
            })?;
            let languages = [attack.language.as_str()];
            Toolchains::from_self_tests(&*backend, slot, &HostFs::local(), &catalogue, languages)
                .await
        };
        Ok(AttackTarget {
            name: "trusted".to_owned(),
            backend,
            slot,
            toolchains,
            host: HostVisibleResources::default(),
            is_prompt: false,
            is_exact: false,
            slowness: 1,
            compiles: None,
        })
    }

    /// Returns the program's standard error.
    async fn run_unsandboxed(
        &self,
        site: &AttackTarget,
        toolchain: &Arc<Toolchain>,
        attack: &Attack,
    ) -> Result<String, SuiteError> {
        let limits = Limits::of_ours(site);
        let program = artifact(site, toolchain, &attack.name, &attack.sources, &self.shelf).await?;
        let plan = toolchain.run_plan(&program, limits.memory_bytes);
        let stdin = format!("{} control\n", self.bait.port);
        let outcome = within(site, plan.place.clone(), async |sandbox| {
            run(sandbox, planned(&plan, &stdin, limits)?).await
        })
        .await?;
        Ok(String::from_utf8_lossy(&outcome.stderr).into_owned())
    }

    /// Returns the compiler's message.
    async fn compile_unsandboxed(
        &self,
        site: &AttackTarget,
        toolchain: &Toolchain,
        attack: &Attack,
    ) -> Result<String, SuiteError> {
        let Some(plan) = compiling::plan(self, toolchain, attack, &attack.limits) else {
            return Ok("refused before it was compiled".to_owned());
        };
        within(site, Vec::new(), async |sandbox| {
            let report = compile(sandbox, &plan).await.map_err(SuiteError::Backend)?;
            Ok(report.message)
        })
        .await
    }
}
