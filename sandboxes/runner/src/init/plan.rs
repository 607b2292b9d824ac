//! The mount paths and options for the inits of a slot. They are prepared in advance because an
//! init cannot allocate.

use std::ffi::CString;
use std::io::Result;

use runner::protocol::SlotSetup;

use crate::root::{BOX, HOST_PROC, TREE};
use crate::sys;

/// The immutable settings that an init reads.
pub(super) struct Plan {
    /// The root of the sandbox, which contains the next three paths.
    pub(super) tree: CString,
    pub(super) proc: CString,
    pub(super) work: CString,
    pub(super) seen_box: CString,
    pub(super) work_options: CString,
    pub(super) box_options: CString,
    /// The writable mount point of the box. It is set if programs run as the runner's user and must
    /// therefore see the box through a read-only mount.
    pub(super) filled_box: Option<CString>,
    /// The mount point of the host's `/proc`, if it is still mounted.
    pub(super) host_proc: Option<CString>,
}

impl Plan {
    pub(super) fn of(setup: &SlotSetup) -> Result<Self> {
        let size = setup.work_bytes;
        let files = setup.work_files;
        let uid = setup.uid.unwrap_or(0);
        let work_options = format!("size={size},nr_inodes={files},mode=700,uid={uid},gid={uid}");
        let box_options = format!("size={},nr_inodes=65536,mode=755", setup.box_bytes);
        let given = |is_so: bool, path| is_so.then(|| sys::c(path)).transpose();
        Ok(Self {
            tree: sys::c(TREE)?,
            proc: sys::c(&format!("{TREE}/proc"))?,
            work: sys::c(&format!("{TREE}/tmp"))?,
            seen_box: sys::c(&format!("{TREE}/box"))?,
            work_options: sys::c(&work_options)?,
            box_options: sys::c(&box_options)?,
            filled_box: given(setup.isolation.programs_share_runner_user(), BOX)?,
            host_proc: given(setup.isolation.in_user_namespace(), HOST_PROC)?,
        })
    }
}
