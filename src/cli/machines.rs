//! Finds the installed microVM images for commands that do not read a configuration file.

use std::path::PathBuf;

use anyhow::{Context, Result};
use sandboxes::microvm::MicroVmConfig;
use sandboxes::root::{HostFs, RootPlan};

/// Returns the configuration and the content listing of the image that `deploy/microvm/build`
/// built. The image is in `GAVEL_MICROVM`, or else in the script's default directory.
pub(super) fn installed() -> Result<(MicroVmConfig, HostFs)> {
    let directory = std::env::var_os("GAVEL_MICROVM")
        .map_or_else(|| PathBuf::from(".cache/microvm"), PathBuf::from);
    let mut config = MicroVmConfig::new(&directory, RootPlan::default());
    let listing = config.image_listing_path();
    let listing = std::fs::read_to_string(&listing).with_context(|| {
        format!(
            "failed to read {}; run deploy/microvm/build to create it",
            listing.display()
        )
    })?;
    let host = HostFs::from_image_listing(&listing, "microvm");
    config.root = RootPlan::of_image(&host);
    Ok((config, host))
}
