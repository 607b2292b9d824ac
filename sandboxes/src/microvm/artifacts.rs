//! Opens the kernel, initramfs and root image, and verifies them against the manifest. VMs receive
//! them as file descriptors.

use std::fs::File;
use std::io::{Read, Write};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use aws_lc_rs::digest::{Context, SHA256};
use rustix::fs::{MemfdFlags, SealFlags};
use serde::Deserialize;

use crate::link::embedded;
use crate::link::faults::step;
use crate::microvm::config::MicroVmConfig;
use crate::microvm::initramfs;
use crate::microvm::state::State;
use crate::sandbox::BackendError;

/// The supported manifest version.
const VERSION: u32 = 1;

/// Sizes and hashes of everything that was built.
#[derive(Debug, Deserialize)]
pub(crate) struct Manifest {
    version: u32,
    kernel_version: String,
    kernel: Entry,
    initramfs: Entry,
    root: Entry,
    listing: Entry,
}

#[derive(Debug, Deserialize)]
struct Entry {
    bytes: u64,
    sha256: String,
}

/// The files that VMs boot from. The kernel and initramfs are sealed in-memory copies.
pub(crate) struct Artifacts {
    /// The kernel's image.
    pub(crate) kernel: File,
    /// The drivers, and the runner as init.
    pub(crate) initramfs: File,
    /// The root image.
    pub(crate) root: File,
    /// The kernel release, for display.
    pub(crate) kernel_version: String,
    /// A hash of the content of all these files.
    pub(crate) fingerprint: blake3::Hash,
}

impl Artifacts {
    /// Duplicates the file descriptors.
    pub(crate) fn try_clone(&self) -> std::io::Result<Self> {
        Ok(Self {
            kernel: self.kernel.try_clone()?,
            initramfs: self.initramfs.try_clone()?,
            root: self.root.try_clone()?,
            kernel_version: self.kernel_version.clone(),
            fingerprint: self.fingerprint,
        })
    }

    /// Opens and verifies all files.
    pub(crate) fn open(config: &MicroVmConfig, state: &State) -> Result<Self, BackendError> {
        let manifest = read_manifest(config)?;
        let kernel = check(config, state, "kernel", &config.kernel, &manifest.kernel)?;
        let drivers = check(
            config,
            state,
            "initramfs",
            &config.initramfs,
            &manifest.initramfs,
        )?;
        let root = check(config, state, "root", &config.root_image, &manifest.root)?;
        let listing = config.image_listing_path();
        check(config, state, "manifest", &listing, &manifest.listing)?;
        let mut fingerprint = blake3::Hasher::new();
        for entry in [&manifest.kernel, &manifest.initramfs, &manifest.root] {
            fingerprint.update(entry.sha256.as_bytes());
        }
        fingerprint.update(blake3::hash(embedded::RUNNER).as_bytes());
        let mut whole = read_all(drivers).map_err(step("read the initramfs"))?;
        initramfs::append_first_process(&mut whole, embedded::RUNNER);
        Ok(Self {
            kernel: sealed(&read_all(kernel).map_err(step("read the kernel"))?)
                .map_err(step("copy the kernel"))?,
            initramfs: sealed(&whole).map_err(step("copy the initramfs"))?,
            root,
            kernel_version: manifest.kernel_version,
            fingerprint: fingerprint.finalize(),
        })
    }
}

/// Reads the manifest that `deploy/microvm/build` wrote.
pub(crate) fn read_manifest(config: &MicroVmConfig) -> Result<Manifest, BackendError> {
    let path = config.manifest.display();
    let text = std::fs::read_to_string(&config.manifest).map_err(|error| {
        let reason = format!("{path}: {error} (deploy/microvm/build makes it)");
        config.refuse("the manifest of the virtual machines", "manifest", reason)
    })?;
    let manifest: Manifest = toml::from_str(&text).map_err(|error| {
        let reason = format!("{path} cannot be read: {}", error.message());
        config.refuse("the manifest of the virtual machines", "manifest", reason)
    })?;
    if manifest.version != VERSION {
        let reason = format!("{path} has version {}, not {VERSION}", manifest.version);
        return Err(config.refuse("the manifest of the virtual machines", "manifest", reason));
    }
    Ok(manifest)
}

/// Opens a file and verifies it against the manifest. The file is hashed once, and again only if
/// its metadata changes.
fn check(
    config: &MicroVmConfig,
    state: &State,
    key: &'static str,
    path: &Path,
    entry: &Entry,
) -> Result<File, BackendError> {
    let refuse = |reason: String| {
        let mechanism = match key {
            "kernel" => "the kernel of the virtual machines",
            "initramfs" => "the initramfs of the virtual machines",
            "manifest" => "the listing of the virtual machines' root image",
            _ => "the root image of the virtual machines",
        };
        config.refuse(mechanism, key, format_args!("{}: {reason}", path.display()))
    };
    let missing =
        |error: std::io::Error| refuse(format!("{error} (deploy/microvm/build makes it)"));
    let file = File::open(path).map_err(missing)?;
    let about = file.metadata().map_err(missing)?;
    if !about.is_file() {
        return Err(refuse("not a regular file".to_owned()));
    }
    let differs = |what: &str| {
        refuse(format!(
            "{what} differs from what {} says; run deploy/microvm/build again",
            config.manifest.display()
        ))
    };
    if about.len() != entry.bytes {
        return Err(differs("its size"));
    }
    let stamp = format!(
        "{} {} {} {}.{} {}.{}",
        entry.sha256,
        about.dev(),
        about.ino(),
        about.mtime(),
        about.mtime_nsec(),
        about.ctime(),
        about.ctime_nsec()
    );
    let name = format!("checked-{key}");
    if state.recall(&name).as_deref() == Some(&stamp) {
        return Ok(file);
    }
    let found = sha256(&file).map_err(missing)?;
    if found != entry.sha256 {
        return Err(differs("its content"));
    }
    state.remember(&name, &stamp);
    Ok(file)
}

fn sha256(mut file: &File) -> std::io::Result<String> {
    let mut hasher = Context::new(&SHA256);
    let mut buffer = vec![0_u8; 1 << 20];
    loop {
        match file.read(&mut buffer)? {
            0 => break,
            count => hasher.update(&buffer[..count]),
        }
    }
    let digest = hasher.finish();
    Ok(digest
        .as_ref()
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect())
}

fn read_all(file: File) -> std::io::Result<Vec<u8>> {
    use std::os::unix::fs::FileExt;
    let length = usize::try_from(file.metadata()?.len()).map_err(std::io::Error::other)?;
    let mut bytes = vec![0; length];
    file.read_exact_at(&mut bytes, 0)?;
    Ok(bytes)
}

/// Creates a sealed memfd with this content. Any process that receives it can read it.
fn sealed(bytes: &[u8]) -> std::io::Result<File> {
    let flags = MemfdFlags::CLOEXEC | MemfdFlags::ALLOW_SEALING;
    let mut file = File::from(rustix::fs::memfd_create("gavel-microvm", flags)?);
    file.write_all(bytes)?;
    seal(&file)?;
    Ok(file)
}

/// Seals a memfd against changes to its content and size.
pub(crate) fn seal(file: &File) -> std::io::Result<()> {
    let all = SealFlags::SEAL | SealFlags::SHRINK | SealFlags::GROW | SealFlags::WRITE;
    Ok(rustix::fs::fcntl_add_seals(file, all)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::root::RootPlan;

    fn built(directory: &Path) -> MicroVmConfig {
        let mut manifest = "version = 1\nkernel_version = \"6\"\n".to_owned();
        for name in ["kernel", "initramfs", "root", "listing"] {
            let content = format!("content of {name}");
            std::fs::write(directory.join(name), &content).unwrap();
            let hash = sha256(&File::open(directory.join(name)).unwrap()).unwrap();
            manifest += &format!("[{name}]\nbytes = {}\nsha256 = \"{hash}\"\n", content.len());
        }
        std::fs::write(directory.join("manifest.toml"), manifest).unwrap();
        MicroVmConfig::new(directory, RootPlan::default())
    }

    fn refusal(config: &MicroVmConfig) -> String {
        let state = State::open(config).unwrap();
        Artifacts::open(config, &state).err().unwrap().to_string()
    }

    #[test]
    fn modified_image_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        let config = built(directory.path());
        let state = State::open(&config).unwrap();
        let first = Artifacts::open(&config, &state).unwrap();
        assert_eq!(
            first.fingerprint,
            Artifacts::open(&config, &state).unwrap().fingerprint
        );
        std::fs::write(directory.path().join("root"), "content of rooT").unwrap();
        let error = refusal(&config);
        assert!(error.contains("its content differs"), "{error}");
        assert!(error.ends_with("change pools.microvm.root"), "{error}");
    }

    #[test]
    fn missing_image_error_names_its_configuration_key() {
        for (name, key) in [
            ("kernel", "pools.microvm.kernel"),
            ("initramfs", "pools.microvm.initramfs"),
            ("root", "pools.microvm.root"),
            ("manifest.toml", "pools.microvm.manifest"),
            ("listing", "pools.microvm.manifest"),
        ] {
            let directory = tempfile::tempdir().unwrap();
            let config = built(directory.path());
            std::fs::remove_file(directory.path().join(name)).unwrap();
            let error = refusal(&config);
            assert!(error.contains("deploy/microvm/build makes it"), "{error}");
            assert!(error.ends_with(&format!("change {key}")), "{error}");
        }
    }

    #[test]
    fn manifest_of_another_version_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        let config = built(directory.path());
        let text = std::fs::read_to_string(&config.manifest).unwrap();
        std::fs::write(&config.manifest, text.replace("version = 1", "version = 9")).unwrap();
        assert!(refusal(&config).contains("has version 9, not 1"));
    }
}
