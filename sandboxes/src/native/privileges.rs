//! Drops the privileges of a server that runs as root: all capabilities except those in
//! [`REQUIRED_CAPABILITIES`].
//!
//! Shims are executed as root and receive the whole bounding set, so the bounding and permitted
//! sets are reduced to the same list. Executing a shim then adds no capability, so `no_new_privs`
//! does not affect shims and is set as well.

use std::io::{Error, Result};

use rustix::process::{DumpableBehavior, set_dumpable_behavior};
use rustix::thread::{CapabilitySet, CapabilitySets};

use crate::native::users::UidSource;

/// A capability that the server keeps.
pub struct KeptCapability {
    /// The capability's name, such as `CAP_SYS_ADMIN`.
    pub name: &'static str,
    /// What the capability is needed for.
    pub reason: &'static str,
    bit: CapabilitySet,
}

impl KeptCapability {
    /// Whether this process has the capability.
    #[must_use]
    pub fn is_held(&self) -> bool {
        rustix::thread::capabilities(None).is_ok_and(|sets| sets.permitted.contains(self.bit))
    }

    /// Whether root can create sandboxes without it.
    #[must_use]
    pub fn is_optional(&self) -> bool {
        (CapabilitySet::SYS_RESOURCE | CapabilitySet::SYS_NICE | CapabilitySet::SYS_PTRACE)
            .contains(self.bit)
    }
}

const fn needed(bit: CapabilitySet, name: &'static str, reason: &'static str) -> KeptCapability {
    KeptCapability { name, reason, bit }
}

/// The capabilities that are always kept.
pub const REQUIRED_CAPABILITIES: &[KeptCapability] = &[
    needed(
        CapabilitySet::SYS_ADMIN,
        "CAP_SYS_ADMIN",
        "create namespaces and mounts",
    ),
    needed(
        CapabilitySet::SYS_CHROOT,
        "CAP_SYS_CHROOT",
        "change the root",
    ),
    needed(
        CapabilitySet::MKNOD,
        "CAP_MKNOD",
        "create devices such as /dev/null in the sandbox",
    ),
    needed(
        CapabilitySet::SETUID,
        "CAP_SETUID",
        "become the programs' user",
    ),
    needed(
        CapabilitySet::SETGID,
        "CAP_SETGID",
        "become the programs' group",
    ),
    needed(
        CapabilitySet::SETPCAP,
        "CAP_SETPCAP",
        "drop all capabilities of programs",
    ),
    needed(
        CapabilitySet::KILL,
        "CAP_KILL",
        "kill programs of other users",
    ),
    needed(
        CapabilitySet::CHOWN,
        "CAP_CHOWN",
        "give files and pipes to the programs' user",
    ),
    needed(
        CapabilitySet::FOWNER,
        "CAP_FOWNER",
        "change files that programs own",
    ),
    needed(
        CapabilitySet::DAC_OVERRIDE,
        "CAP_DAC_OVERRIDE",
        "remove programs' files, read other users' packages",
    ),
    needed(
        CapabilitySet::SYS_PTRACE,
        "CAP_SYS_PTRACE",
        "read the kernel's statistics of a program",
    ),
    needed(
        CapabilitySet::SYS_RESOURCE,
        "CAP_SYS_RESOURCE",
        "raise limits above the daemon's own",
    ),
    needed(
        CapabilitySet::SYS_NICE,
        "CAP_SYS_NICE",
        "raise the priority of the thread that writes to disk",
    ),
];

/// Binding a port below this requires `CAP_NET_BIND_SERVICE`.
const PRIVILEGED_PORTS: u16 = 1024;

/// Permanently drops the privileges that the backends do not need, for this thread and all that it
/// starts. Call it before starting other threads. `port` is the port that the server will listen
/// on.
///
/// An unprivileged user has no capabilities to drop and only sets `no_new_privs`, unless it needs
/// `newuidmap`. Afterwards only root can inspect this process.
///
/// # Errors
/// Fails if other threads already exist or the kernel refuses.
pub fn drop_privileges(port: u16) -> Result<()> {
    if std::fs::read_dir("/proc/self/task")?.count() != 1 {
        return Err(Error::other("other threads would keep their privileges"));
    }
    let mode = UidSource::detect();
    if mode == UidSource::Root {
        keep(kept(port))?;
    }
    if !matches!(mode, UidSource::Subordinate { .. }) {
        rustix::thread::set_no_new_privs(true)?;
    }
    // Programs may run as the server's user. This also keeps the server's memory, which contains
    // keys, out of core dumps.
    set_dumpable_behavior(DumpableBehavior::NotDumpable)?;
    Ok(())
}

fn kept(port: u16) -> CapabilitySet {
    let always = REQUIRED_CAPABILITIES.iter().map(|needed| needed.bit);
    let low = (1..PRIVILEGED_PORTS)
        .contains(&port)
        .then_some(CapabilitySet::NET_BIND_SERVICE);
    always.chain(low).collect()
}

fn keep(kept: CapabilitySet) -> Result<()> {
    // Cover every capability of the running kernel, including ones newer than this code.
    for bit in 0..64 {
        let capability = CapabilitySet::from_bits_retain(1 << bit);
        if kept.contains(capability) {
            continue;
        }
        match rustix::thread::remove_capability_from_bounding_set(capability) {
            // Past the kernel's last capability.
            Err(rustix::io::Errno::INVAL) => break,
            removed => removed?,
        }
    }
    rustix::thread::clear_ambient_capability_set()?;
    // In a container, some of them may be missing already.
    let permitted = rustix::thread::capabilities(None)?.permitted & kept;
    rustix::thread::set_capabilities(
        None,
        CapabilitySets {
            effective: permitted,
            permitted,
            inheritable: CapabilitySet::empty(),
        },
    )?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn low_port_keeps_the_bind_capability() {
        let base = kept(8080);
        assert_eq!(
            base.bits().count_ones() as usize,
            REQUIRED_CAPABILITIES.len()
        );
        assert_eq!(kept(80) - base, CapabilitySet::NET_BIND_SERVICE);
        // Port 0 means any free port, which is never privileged.
        assert_eq!(kept(0), base);
        assert!(!base.contains(CapabilitySet::SYS_MODULE | CapabilitySet::NET_ADMIN));
    }
}
