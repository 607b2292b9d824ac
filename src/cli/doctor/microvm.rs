//! Checks the requirements of the microVM backend.

use std::path::Path;

use sandboxes::microvm::{MicroVmConfig, check_prerequisites};
use sandboxes::root::RootPlan;

use super::report::{Finding, Health};

/// Where `deploy/microvm/build` puts its images.
const DEFAULT_IMAGE_DIR: &str = ".cache/microvm";

/// Checks the emulator, images, KVM and memory. They are only required if a pool uses microVMs.
pub(super) fn examine(config: Option<&MicroVmConfig>) -> Vec<Finding> {
    let default = || MicroVmConfig::new(Path::new(DEFAULT_IMAGE_DIR), RootPlan::default());
    let lacking = if config.is_some() {
        Health::Missing
    } else {
        Health::Off
    };
    let found = match config {
        Some(config) => check_prerequisites(config),
        None => check_prerequisites(&default()),
    };
    found
        .into_iter()
        .map(|part| {
            let name = format!("microvm: {}", part.mechanism);
            if part.ok {
                Finding::new(name, Health::Ok, part.detail)
            } else {
                Finding::new(name, lacking, part.detail).with_fix(part.fix)
            }
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_images_are_an_error_only_if_a_pool_needs_them() {
        let nowhere = tempfile::tempdir().unwrap();
        let config = MicroVmConfig::new(nowhere.path(), RootPlan::default());
        let images = |findings: Vec<Finding>| {
            let mut found = findings.into_iter();
            found
                .find(|finding| finding.name == "microvm: images")
                .unwrap()
        };
        let needed = images(examine(Some(&config)));
        assert_eq!(needed.health, Health::Missing);
        assert!(
            needed.detail.contains("pools.microvm.manifest"),
            "{needed:?}"
        );
        assert_eq!(needed.fix.as_deref(), Some("run deploy/microvm/build"));
    }
}
