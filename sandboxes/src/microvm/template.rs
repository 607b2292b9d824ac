//! VM snapshots: the memory and device state of a VM, in sealed memfds.
//!
//! Restored VMs share the snapshot's pages copy-on-write. Each therefore uses memory only for the
//! pages that it changes, and restoring reads only 150 kB of device state. Across restarts the
//! snapshot is stored in the cache, without the holes in its memory.

use std::fs::File;
use std::io::{Read, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::Duration;

use rustix::fs::{MemfdFlags, Mode, SeekFrom};
use serde_json::json;

use crate::link::faults::step;
use crate::microvm::arguments::Memory;
use crate::microvm::artifacts::seal;
use crate::microvm::factory::{Asleep, Factory};
use crate::microvm::state::State;
use crate::sandbox::BackendError;

/// The timeout for taking a snapshot.
const SAVE: Duration = Duration::from_secs(30);

/// The size of the chunks that are written, or skipped if they are all zero.
const PIECE: usize = 64 << 10;

/// How many snapshots of other configurations are kept.
const OTHERS_KEPT: usize = 3;

/// The file name prefix of snapshots.
const PREFIX: &str = "machine-";

/// A VM snapshot.
pub(crate) struct Template {
    /// The VM's entire memory.
    pub(crate) memory: File,
    /// The device state.
    pub(crate) devices: File,
}

fn memory_file(name: &str, bytes: u64) -> std::io::Result<File> {
    let flags = MemfdFlags::CLOEXEC | MemfdFlags::ALLOW_SEALING;
    let file = File::from(rustix::fs::memfd_create(name, flags)?);
    // QEMU runs unprivileged and opens the file for writing, even though it maps it copy-on-write.
    rustix::fs::fchmod(&file, Mode::from_raw_mode(0o666))?;
    file.set_len(bytes)?;
    Ok(file)
}

impl Template {
    /// Boots a VM, pauses it when its sandbox is ready, and takes a snapshot.
    pub(crate) async fn make(factory: &Factory) -> Result<Self, BackendError> {
        let memory = memory_file("gavel-machine-memory", factory.memory_bytes)
            .map_err(step("create a virtual machine's memory"))?;
        let devices = memory_file("gavel-machine-devices", 0)
            .map_err(step("create a file for a virtual machine's device state"))?;
        let mut asleep = factory.boot(None, Memory::Shared(&memory)).await?;
        let saved = save(&mut asleep, &devices).await;
        asleep.machine.end().await?;
        saved.map_err(step("save a machine"))?;
        Self::sealed(memory, devices).map_err(step("seal a virtual machine snapshot"))
    }

    fn sealed(memory: File, devices: File) -> std::io::Result<Self> {
        seal(&memory)?;
        seal(&devices)?;
        Ok(Self { memory, devices })
    }

    /// Loads the snapshot cached under `key`, if it exists and is intact.
    pub(crate) fn recall(state: &State, key: &str, memory_bytes: u64) -> Option<Self> {
        match load(&state.path(file_name(key)), memory_bytes) {
            Ok(template) => Some(template),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => None,
            Err(error) => {
                tracing::warn!(%error, "failed to read a virtual machine snapshot; creating a new one");
                None
            }
        }
    }

    /// Caches the snapshot for the next start, and removes all but the most recent older ones.
    pub(crate) fn keep(&self, state: &State, key: &str) {
        for path in state.oldest(PREFIX, OTHERS_KEPT) {
            let _ = std::fs::remove_file(path);
        }
        if let Err(error) = self.store(&state.path(file_name(key))) {
            tracing::warn!(%error, "failed to cache a virtual machine snapshot; the next start will create it again");
        }
    }

    fn store(&self, path: &Path) -> std::io::Result<()> {
        let new = path.with_extension(format!("{}", std::process::id()));
        let outcome = self.write(&new).and_then(|()| std::fs::rename(&new, path));
        if outcome.is_err() {
            let _ = std::fs::remove_file(&new);
        }
        outcome
    }

    /// Writes the memory as `offset, length, bytes` chunks, then a chunk of length 0, the device
    /// state, and a hash of all preceding bytes.
    fn write(&self, path: &Path) -> std::io::Result<()> {
        let mut out = Hashed {
            file: std::io::BufWriter::new(File::create_new(path)?),
            hasher: blake3::Hasher::new(),
        };
        let mut buffer = vec![0_u8; PIECE];
        let mut at = 0;
        while let Some((from, to)) = next_data(&self.memory, at)? {
            let mut offset = from;
            while offset < to {
                let want = usize::try_from(to - offset).unwrap_or(PIECE).min(PIECE);
                self.memory.read_exact_at(&mut buffer[..want], offset)?;
                if buffer[..want].iter().all(|byte| *byte == 0) {
                    offset += want as u64;
                    continue;
                }
                out.put(&offset.to_le_bytes())?;
                out.put(&(want as u64).to_le_bytes())?;
                out.put(&buffer[..want])?;
                offset += want as u64;
            }
            at = to;
        }
        out.put(&[0; 16])?;
        let length = usize::try_from(self.devices.metadata()?.len()).unwrap_or(0);
        let mut devices = vec![0; length];
        self.devices.read_exact_at(&mut devices, 0)?;
        out.put(&(length as u64).to_le_bytes())?;
        out.put(&devices)?;
        let hash = out.hasher.finalize();
        out.file.write_all(hash.as_bytes())?;
        out.file.flush()
    }
}

struct Hashed<F> {
    file: F,
    hasher: blake3::Hasher,
}

impl<F: Write> Hashed<F> {
    fn put(&mut self, bytes: &[u8]) -> std::io::Result<()> {
        self.hasher.update(bytes);
        self.file.write_all(bytes)
    }
}

impl<F: Read> Hashed<F> {
    fn get(&mut self, buffer: &mut [u8]) -> std::io::Result<()> {
        self.file.read_exact(buffer)?;
        self.hasher.update(buffer);
        Ok(())
    }

    fn number(&mut self) -> std::io::Result<u64> {
        let mut bytes = [0; 8];
        self.get(&mut bytes)?;
        Ok(u64::from_le_bytes(bytes))
    }
}

/// Returns the next range of a sparse file that contains data.
fn next_data(file: &File, from: u64) -> std::io::Result<Option<(u64, u64)>> {
    let start = match rustix::fs::seek(file, SeekFrom::Data(from)) {
        Ok(start) => start,
        Err(rustix::io::Errno::NXIO) => return Ok(None),
        Err(error) => return Err(error.into()),
    };
    let end = rustix::fs::seek(file, SeekFrom::Hole(start))?;
    Ok(Some((start, end)))
}

fn load(path: &Path, memory_bytes: u64) -> std::io::Result<Template> {
    let broken = || std::io::Error::new(std::io::ErrorKind::InvalidData, "corrupt snapshot");
    let mut input = Hashed {
        file: std::io::BufReader::with_capacity(16 * PIECE, File::open(path)?),
        hasher: blake3::Hasher::new(),
    };
    let memory = memory_file("gavel-machine-memory", memory_bytes)?;
    let mut buffer = vec![0_u8; PIECE];
    loop {
        let offset = input.number()?;
        let length = input.number()?;
        let length = usize::try_from(length).map_err(|_| broken())?;
        if length == 0 {
            break;
        }
        if length > PIECE || offset.saturating_add(length as u64) > memory_bytes {
            return Err(broken());
        }
        input.get(&mut buffer[..length])?;
        memory.write_all_at(&buffer[..length], offset)?;
    }
    let length = usize::try_from(input.number()?).map_err(|_| broken())?;
    if length > 64 << 20 {
        return Err(broken());
    }
    let mut state = vec![0; length];
    input.get(&mut state)?;
    let mut expected = [0; blake3::OUT_LEN];
    input.file.read_exact(&mut expected)?;
    if input.hasher.finalize() != blake3::Hash::from_bytes(expected) {
        return Err(broken());
    }
    let devices = memory_file("gavel-machine-devices", 0)?;
    devices.write_all_at(&state, 0)?;
    Template::sealed(memory, devices)
}

fn file_name(key: &str) -> String {
    format!("{PREFIX}{key}")
}

/// Pauses the VM and saves its device state. The memory is already in its file.
async fn save(asleep: &mut Asleep, devices: &File) -> std::io::Result<()> {
    let monitor = &mut asleep.monitor;
    monitor.ask("qmp_capabilities", json!({})).await?;
    monitor.ask("stop", json!({})).await?;
    let ignore_shared = json!({"capabilities": [{"capability": "x-ignore-shared", "state": true}]});
    monitor
        .ask("migrate-set-capabilities", ignore_shared)
        .await?;
    // Use a pipe, because QEMU 11 and later cannot write a snapshot to a regular file.
    let (mut reader, writer) = std::io::pipe()?;
    monitor.give("devices", &writer).await?;
    drop(writer);
    let mut devices = devices.try_clone()?;
    let written = tokio::task::spawn_blocking(move || std::io::copy(&mut reader, &mut devices));
    monitor.ask("migrate", json!({"uri": "fd:devices"})).await?;
    let saved = async {
        loop {
            let about = monitor.ask("query-migrate", json!({})).await?;
            match about.get("status").and_then(serde_json::Value::as_str) {
                Some("completed") => break,
                Some("failed" | "cancelled") => {
                    return Err(std::io::Error::other(format!("migration: {about}")));
                }
                _ => tokio::time::sleep(Duration::from_millis(5)).await,
            }
        }
        written.await.map_err(std::io::Error::other)?.map(drop)
    };
    tokio::time::timeout(SAVE, saved).await?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn saved_machine_round_trips_and_damage_is_detected() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("machine");
        let memory = memory_file("memory", 8 << 20).unwrap();
        memory.write_all_at(b"first", 0).unwrap();
        memory.write_all_at(&[7; 5000], (5 << 20) + 11).unwrap();
        let devices = memory_file("devices", 0).unwrap();
        devices.write_all_at(b"state", 0).unwrap();
        let template = Template::sealed(memory, devices).unwrap();
        template.store(&path).unwrap();
        let kept = std::fs::metadata(&path).unwrap().len();
        assert!(kept < 1 << 20, "holes are not written: {kept}");
        let back = load(&path, 8 << 20).unwrap();
        for (old, new) in [
            (&template.memory, &back.memory),
            (&template.devices, &back.devices),
        ] {
            let read = |file: &File| {
                let mut bytes = vec![0; usize::try_from(file.metadata().unwrap().len()).unwrap()];
                file.read_exact_at(&mut bytes, 0).unwrap();
                bytes
            };
            assert!(read(old) == read(new));
        }
        assert!(back.memory.write_at(b"x", 0).is_err(), "sealed");
        // Any damage is noticed.
        let mut bytes = std::fs::read(&path).unwrap();
        bytes[30] ^= 1;
        std::fs::write(&path, &bytes).unwrap();
        assert!(load(&path, 8 << 20).is_err());
        bytes.truncate(100);
        std::fs::write(&path, &bytes).unwrap();
        assert!(load(&path, 8 << 20).is_err());
    }
}
