//! A minimal program that checks whether a sandbox works. It exits with code 0 and does nothing
//! else.

use std::fs::File;
use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;

use sandboxes::outcome::Exit;
use sandboxes::sandbox::{BackendError, Executable, Limits, Run};
use tokio::time::timeout;

use crate::sandbox::SandboxHandle;

/// The timeout of a health check. A virtual machine without hardware acceleration needs a few
/// milliseconds, and a busy host needs more.
const PING_TIMEOUT: Duration = Duration::from_secs(10);

/// The address at which the program is loaded.
const BASE: u64 = 0x40_0000;
const HEADER_BYTES: usize = 64 + 56;
/// `mov eax, 60; xor edi, edi; syscall`: exit(0).
#[cfg(target_arch = "x86_64")]
const CODE: [u8; 9] = [0xb8, 60, 0, 0, 0, 0x31, 0xff, 0x0f, 0x05];
/// `mov x8, 93; mov x0, 0; svc 0`: exit(0).
#[cfg(target_arch = "aarch64")]
const CODE: [u8; 12] = [
    0xa8, 0x0b, 0x80, 0xd2, 0x00, 0x00, 0x80, 0xd2, 0x01, 0x00, 0x00, 0xd4,
];
/// `EM_X86_64` or `EM_AARCH64`.
const MACHINE: u8 = if cfg!(target_arch = "x86_64") {
    62
} else {
    183
};

/// Builds a static executable (elf(5)) that only exits.
fn program() -> Vec<u8> {
    let mut elf = Vec::with_capacity(HEADER_BYTES + CODE.len());
    // Magic, 64 bits, little endian, version 1; executable.
    elf.extend([0x7f, b'E', b'L', b'F', 2, 1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
    elf.extend([2, 0, MACHINE, 0, 1, 0, 0, 0]);
    let size = (HEADER_BYTES + CODE.len()) as u64;
    let entry = BASE + HEADER_BYTES as u64;
    // Entry, program headers after this one, no sections.
    for word in [entry, 64, 0] {
        elf.extend(word.to_le_bytes());
    }
    elf.extend([0, 0, 0, 0, 64, 0, 56, 0, 1, 0, 0, 0, 0, 0, 0, 0]);
    // One segment: to be loaded, readable and executable, the whole file.
    elf.extend([1, 0, 0, 0, 5, 0, 0, 0]);
    for word in [0, BASE, BASE, size, size, 0x1000] {
        elf.extend(word.to_le_bytes());
    }
    elf.extend(CODE);
    elf
}

/// Writes the program to an anonymous memory file.
fn file() -> io::Result<File> {
    let flags = rustix::fs::MemfdFlags::CLOEXEC;
    let mut file = File::from(rustix::fs::memfd_create("gavel-ping", flags)?);
    file.write_all(&program())?;
    rustix::fs::fchmod(&file, rustix::fs::Mode::from_raw_mode(0o555))?;
    Ok(file)
}

/// Runs the health check program.
///
/// # Errors
/// [`BackendError`] if the sandbox fails, times out or reports an unexpected outcome.
pub(super) async fn ping(sandbox: &mut SandboxHandle) -> Result<(), BackendError> {
    let program = file().map_err(|source| BackendError::Step {
        step: "create the program of a health check",
        source,
    })?;
    let run = Run {
        executable: Executable::File(Arc::new(program)),
        args: vec!["ping".to_owned()],
        env: Vec::new(),
        stdin: None,
        interaction: None,
        limits: Limits {
            cpu: Duration::from_secs(1),
            wall: Duration::from_secs(5),
            memory_bytes: 16 << 20,
            output_bytes: 1,
            stderr_bytes: 0,
            processes: 8,
            open_files: 16,
            file_bytes: 0,
        },
        keep_work: false,
        starts_in_box: false,
        options: Default::default(),
    };
    let lost = |why: String| BackendError::Lost(format!("a health check {why}"));
    let outcome = timeout(PING_TIMEOUT, sandbox.run(run)).await;
    let outcome = outcome.map_err(|_| lost("timed out".to_owned()))??;
    if outcome.exit == Exit::Code(0) && outcome.stop.is_none() {
        Ok(())
    } else {
        Err(lost(format!(
            "ended with {:?}, {:?}",
            outcome.exit, outcome.stop
        )))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ping_program_runs_on_this_machine() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("ping");
        std::fs::write(&path, program()).unwrap();
        let all = std::os::unix::fs::PermissionsExt::from_mode(0o755);
        std::fs::set_permissions(&path, all).unwrap();
        assert!(
            std::process::Command::new(&path)
                .status()
                .unwrap()
                .success()
        );
        assert_eq!(
            file().unwrap().metadata().unwrap().len(),
            program().len() as u64
        );
    }
}
