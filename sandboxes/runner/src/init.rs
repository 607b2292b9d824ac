//! The init of a sandbox, PID 1 of its namespaces: it reaps orphans (by ignoring `SIGCHLD`) and does for the worker what that cannot, being
//! outside of the programs' process ids and tied by Landlock: kill every program, mount a fresh work directory, mount large files in the
//! box. It ends when the worker's socket closes, and the kernel then kills every process of the sandbox.
//!
//! It has all capabilities and the password that the filter asks for, so no program may reach it:
//!
//! - it is not dumpable, and programs do not see it in `/proc`;
//! - it has another user than the programs or, where there is only one user, gets no signals from them, because it is PID 1;
//! - the programs' filter refuses calls that change the limits or the priority of another process.

use std::io::{Error, ErrorKind, Result};
use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use runner::protocol::Setup;

use crate::descriptors::aside;
use crate::handover;
use crate::root::{BOX, HOST_PROC, TREE};
use crate::sys;

const KILL: u8 = b'k';
const FRESH_WORK: u8 = b'w';
const SHOW: u8 = b's';
const HIDE: u8 = b'h';
/// The longest request: a letter and a path.
const LONGEST: usize = 1100;
const DONE: u8 = b'.';

/// The worker's handle of it.
pub(crate) struct Init {
    socket: OwnedFd,
}

/// The worker's way into what the init has made.
pub(crate) struct Entrance {
    /// The namespace of process ids.
    pub(crate) processes: OwnedFd,
    /// The namespace of mounts.
    pub(crate) mounts: OwnedFd,
    /// The box, to put files into.
    pub(crate) place: OwnedFd,
}

/// Forks an init into new namespaces of process ids and mounts. Returns its process id, and the socket for [`Init::meet`].
pub(crate) fn fork(setup: &Setup) -> Result<(libc::pid_t, OwnedFd)> {
    let (ours, theirs) = sys::packet_pair()?;
    let pid = sys::fork_into(libc::CLONE_NEWPID | libc::CLONE_NEWNS)?;
    if pid == 0 {
        let outcome = new_session().and_then(|()| serve(&theirs, setup));
        sys::exit_now(i32::from(outcome.is_err()));
    }
    Ok((pid, ours))
}

impl Init {
    /// Waits until the init at the other end of `socket` has made its mounts.
    pub(crate) fn meet(socket: OwnedFd) -> Result<(Self, Entrance)> {
        let socket = aside(socket)?;
        let init = Self { socket };
        let Ok([processes, mounts, place]) = <[OwnedFd; 3]>::try_from(init.answer()?) else {
            return Err(Error::from_raw_os_error(libc::EBADF));
        };
        let entrance = Entrance {
            processes,
            mounts,
            place,
        };
        Ok((init, entrance))
    }

    fn answer(&self) -> Result<Vec<OwnedFd>> {
        let mut byte = [0_u8; 4];
        match handover::receive(self.socket.as_raw_fd(), &mut byte)? {
            (1, descriptors) if byte[0] == DONE => Ok(descriptors),
            (0, _) => Err(Error::new(
                ErrorKind::BrokenPipe,
                "the init of the sandbox is gone",
            )),
            _ => Err(Error::from_raw_os_error(i32::from_le_bytes(byte))),
        }
    }

    fn ask(&self, request: &[u8], descriptors: &[RawFd]) -> Result<()> {
        handover::send(self.socket.as_raw_fd(), request, descriptors)?;
        self.answer().map(drop)
    }

    /// Mounts a file at `path` in the box.
    pub(crate) fn show(&self, path: &str, mount: &OwnedFd) -> Result<()> {
        self.ask(&[&[SHOW], path.as_bytes()].concat(), &[mount.as_raw_fd()])
    }

    /// Unmounts the file at `path` in the box.
    pub(crate) fn hide(&self, path: &str) -> Result<()> {
        self.ask(&[&[HIDE], path.as_bytes()].concat(), &[])
    }

    /// Sends the kill signal to every other process of the sandbox.
    pub(crate) fn kill_all(&self) -> Result<()> {
        self.ask(&[KILL], &[])
    }

    /// Replaces the work directory. The caller holds no descriptor of the old one.
    pub(crate) fn fresh_work(&self) -> Result<()> {
        self.ask(&[FRESH_WORK], &[])
    }
}

/// Programs must not share its session: within one, any process may send `SIGCONT` to any other, whatever its user (kill(2)).
fn new_session() -> Result<()> {
    // SAFETY: no pointers.
    sys::check(unsafe { libc::setsid() }).map(drop)
}

fn serve(socket: &OwnedFd, setup: &Setup) -> Result<()> {
    let prepared = prepare(socket, setup);
    let socket = 3;
    match prepared {
        Ok(entrance) => {
            let descriptors = [&entrance.processes, &entrance.mounts, &entrance.place];
            handover::send(socket, &[DONE], &descriptors.map(AsRawFd::as_raw_fd))?;
        }
        Err(error) => return report(socket, &Err(error)),
    }
    loop {
        let mut request = [0_u8; LONGEST];
        let (length, descriptors) = match handover::receive(socket, &mut request) {
            Ok((length, descriptors)) if length > 0 => (length, descriptors),
            Err(error) if error.kind() == ErrorKind::Interrupted => continue,
            _ => return Ok(()),
        };
        let outcome = match request[0] {
            KILL => match sys::kill(-1, libc::SIGKILL) {
                Err(error) if error.raw_os_error() == Some(libc::ESRCH) => Ok(()),
                other => other,
            },
            SHOW => in_box(&request[1..length]).and_then(|path| show(descriptors.first(), &path)),
            HIDE => in_box(&request[1..length]).and_then(|path| sys::detach(&path)),
            _ => sys::detach("/tmp").and_then(|()| mount_work("/tmp", setup)),
        };
        report(socket, &outcome)?;
    }
}

/// The worker has checked that the path is a plain relative one, and no program can write to the box.
fn in_box(path: &[u8]) -> Result<String> {
    let path = std::str::from_utf8(path).map_err(|_| Error::from_raw_os_error(libc::EINVAL))?;
    Ok(format!("/box/{path}"))
}

fn show(mount: Option<&OwnedFd>, path: &str) -> Result<()> {
    let mount = mount.ok_or_else(|| Error::from_raw_os_error(libc::EBADF))?;
    sys::attach(mount, path)
}

fn report(socket: i32, outcome: &Result<()>) -> Result<()> {
    match outcome {
        Ok(()) => sys::write_all(socket, &[DONE]),
        Err(error) => sys::write_all(
            socket,
            &error.raw_os_error().unwrap_or(libc::EIO).to_le_bytes(),
        ),
    }
}

fn mount_work(target: &str, setup: &Setup) -> Result<()> {
    let (size, files) = (setup.work_bytes, setup.work_files);
    let uid = setup.uid.unwrap_or(0);
    let data = format!("size={size},nr_inodes={files},mode=700,uid={uid},gid={uid}");
    sys::mount(
        "tmpfs",
        target,
        "tmpfs",
        // Listing the directory must not change its times: `untouched.rs` tells from them whether a program changed anything.
        libc::MS_NOSUID | libc::MS_NODEV | libc::MS_NOATIME,
        &data,
    )
}

/// Only the runner writes to the box. Where programs run as the runner's user, they see the box through a read-only mount. The worker
/// fills it through another mount.
fn mount_box(target: &str, setup: &Setup) -> Result<()> {
    let data = format!("size={},nr_inodes=65536,mode=755", setup.box_bytes);
    let flags = libc::MS_NOSUID | libc::MS_NODEV;
    if !setup.isolation.shares_user() {
        return sys::mount("tmpfs", target, "tmpfs", flags, &data);
    }
    sys::mount("tmpfs", BOX, "tmpfs", flags, &data)?;
    sys::mount(BOX, target, "", libc::MS_BIND, "")?;
    sys::protect(target, libc::MOUNT_ATTR_NODEV, 0)
}

/// Opens the box to put files into. Where programs see it through a read-only mount, this is the writable one, taken out of the tree.
fn open_box(setup: &Setup) -> Result<OwnedFd> {
    let directory = libc::O_RDONLY | libc::O_DIRECTORY;
    if !setup.isolation.shares_user() {
        return sys::open(&format!("{TREE}/box"), directory);
    }
    let place = sys::open(BOX, directory)?;
    sys::detach(BOX)?;
    Ok(place)
}

fn prepare(socket: &OwnedFd, setup: &Setup) -> Result<Entrance> {
    // SAFETY: no pointers. This process does not use what had the number 3 in its parent.
    sys::check(unsafe { libc::dup2(socket.as_raw_fd(), 3) })?;
    // SAFETY: no pointers; every descriptor but the standard streams and the socket is closed for good.
    sys::check(unsafe { libc::close_range(4, libc::c_uint::MAX, 0) })?;
    sys::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL.cast_unsigned().into())?;
    sys::prctl(libc::PR_SET_DUMPABLE, 0)?;
    sys::name_process(c"gavel-init");
    // SAFETY: ignoring a signal installs no handler.
    unsafe { libc::signal(libc::SIGCHLD, libc::SIG_IGN) };
    // Read-only, because some of what a process may write there about itself reaches further: `autogroup` sets the priority of the
    // whole session, which is the slot's and stays.
    let hidden = libc::MS_NOSUID | libc::MS_NODEV | libc::MS_NOEXEC | libc::MS_RDONLY;
    sys::mount(
        "proc",
        &format!("{TREE}/proc"),
        "proc",
        hidden,
        "hidepid=2,subset=pid",
    )?;
    if setup.isolation.in_user_namespace() {
        sys::detach(HOST_PROC)?;
    }
    mount_work(&format!("{TREE}/tmp"), setup)?;
    mount_box(&format!("{TREE}/box"), setup)?;
    let place = open_box(setup)?;
    sys::chroot(TREE)?;
    sys::chdir("/")?;
    Ok(Entrance {
        processes: sys::open("/proc/1/ns/pid", libc::O_RDONLY)?,
        mounts: sys::open("/proc/1/ns/mnt", libc::O_RDONLY)?,
        place,
    })
}
