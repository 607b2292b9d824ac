//! PID 1 of a virtual machine. It loads drivers, mounts the root image, builds one native sandbox
//! and passes the serial port to its worker.
//!
//! The kernel starts it as `/init guest` from an initramfs that contains only this program and
//! `/modules`. All slow steps happen before [`GuestReply::Ready`]. From then until
//! [`GuestRequest::Wake`], the machine can be snapshotted and restored elsewhere any number of
//! times.
//!
//! **Invariants:** the machine powers off when the worker exits, because its port closed or it
//! failed. Every failure is reported over the port and stops the machine.

use std::io::{Error, Result};
use std::os::fd::{AsRawFd, OwnedFd};
use std::time::{Duration, Instant};

use bincode::{Decode, Encode};
use runner::frames::{self, HEADER_BYTES};
use runner::machine::{GuestReply, GuestRequest, PROBE_MARKER, VIRTIO_PORT_NAME};
use runner::protocol::{CgroupDirs, Isolation, SlotSetup};

use crate::faults::{Step, StepContext, broken};
use crate::shim::OneSandbox;
use crate::sys;

/// Where the root image is mounted before it becomes the root.
const NEW_ROOT: &str = "/root";

/// The worker's limit of open files. It needs one for each file that it collects, and the kernel's
/// default for PID 1 is 1024.
const OPEN_FILES: u64 = 8192;

/// How long a device may take to appear after its driver is loaded; emulated machines on busy hosts
/// are slow.
const DEVICE_TIMEOUT: Duration = Duration::from_secs(20);

/// Implements `gavel-runner guest [probe]`. Never returns.
pub(crate) fn run(args: &[String]) -> ! {
    let probing = args.iter().any(|arg| arg == "probe");
    let port = match devices().and_then(|()| open_port()) {
        Ok(port) => port,
        Err(fault) => {
            // Without a port, the error can only be reported on the console.
            let words = format!("gavel guest failed to {}: {}\n", fault.step, fault.errno);
            let _ = std::fs::write("/dev/console", words);
            power_off()
        }
    };
    if probing {
        let _ = sys::write_all(port.as_raw_fd(), PROBE_MARKER);
    } else if let Err(error) = serve(&port) {
        let _ = std::fs::write("/dev/console", format!("gavel guest: {error}\n"));
    }
    power_off()
}

fn power_off() -> ! {
    // SAFETY: no pointers. The machine has no file system that would have to be written back.
    unsafe { libc::reboot(libc::RB_POWER_OFF) };
    // SAFETY: no pointers. If power-off is unsupported, the machine is configured not to reboot.
    unsafe { libc::reboot(libc::RB_AUTOBOOT) };
    sys::exit_now(1)
}

fn serve(port: &OwnedFd) -> Result<()> {
    sys::set_limit(libc::RLIMIT_NOFILE, OPEN_FILES)?;
    let mounted = root();
    let failed = mounted.is_err();
    send(port, &GuestReply::Booted(mounted))?;
    if failed {
        return Ok(());
    }
    // Opened now, because building the sandbox changes the root.
    let random = sys::open("/dev/urandom", libc::O_RDWR)?;
    let GuestRequest::Setup(setup) = receive(port)? else {
        return Err(Error::other("received an unexpected message from the host"));
    };
    let mut sandbox = match build(*setup, port) {
        Ok(sandbox) => sandbox,
        Err(fault) => return send(port, &GuestReply::Ready(Err(fault))),
    };
    send(port, &GuestReply::Ready(Ok(())))?;
    let GuestRequest::Wake { entropy, now_ns } = receive(port)? else {
        return Err(Error::other("received an unexpected message from the host"));
    };
    let woken = stir(&random, &entropy)
        .step("add entropy")
        .and_then(|()| set_clock(now_ns).step("set the clock"));
    let failed = woken.is_err();
    send(port, &GuestReply::Awake(woken))?;
    if failed {
        return Ok(());
    }
    sandbox.begin()?;
    sandbox.wait()
}

fn build(setup: SlotSetup, port: &OwnedFd) -> Step<OneSandbox> {
    if let Isolation::Native {
        groups: CgroupDirs::V2 { directory },
        ..
    } = &setup.isolation
    {
        groups(directory).step("create the cgroup for sandboxes")?;
    }
    let port = port.try_clone().step("share the port")?;
    OneSandbox::build(setup, port)
}

/// Creates the cgroup `directory` and enables the controllers for it and its children.
fn groups(directory: &str) -> Result<()> {
    std::fs::write("/sys/fs/cgroup/cgroup.subtree_control", "+memory +pids")?;
    std::fs::create_dir(directory)?;
    std::fs::write(
        format!("{directory}/cgroup.subtree_control"),
        "+memory +pids",
    )
}

// --- serial port ---

fn send<M: Encode>(port: &OwnedFd, message: &M) -> Result<()> {
    let mut bytes = Vec::new();
    frames::encode(message, 0, &mut bytes).map_err(Error::other)?;
    sys::write_all(port.as_raw_fd(), &bytes)
}

/// Reads exactly one message. Any later data is for the worker.
fn receive<M: Decode<()>>(port: &OwnedFd) -> Result<M> {
    let mut head = [0_u8; HEADER_BYTES];
    read_exact(port, &mut head)?;
    let header = frames::parse_header(&head).map_err(Error::other)?;
    let mut body = vec![0; header.map_or(0, |header| header.body)];
    read_exact(port, &mut body)?;
    frames::decode(&body).map_err(Error::other)
}

fn read_exact(port: &OwnedFd, mut buffer: &mut [u8]) -> Result<()> {
    while !buffer.is_empty() {
        let count = sys::read(port.as_raw_fd(), buffer)?;
        if count == 0 {
            return Err(Error::other("the host closed the port"));
        }
        buffer = &mut buffer[count..];
    }
    Ok(())
}

// --- devices ---

fn devices() -> Step<()> {
    for (kind, point) in [("devtmpfs", "/dev"), ("proc", "/proc"), ("sysfs", "/sys")] {
        std::fs::create_dir_all(point).step("make a mount point")?;
        // The kernel may have mounted it already.
        match sys::mount(kind, point, kind, libc::MS_NOSUID | libc::MS_NOEXEC, "") {
            Err(error) if error.raw_os_error() != Some(libc::EBUSY) => {
                return Err(error).step(&format!("mount {point}"));
            }
            _ => {}
        }
    }
    let order = std::fs::read_to_string("/modules/order").step("read the list of modules")?;
    for module in order.lines() {
        load(&format!("/modules/{module}")).step(&format!("load the module {module}"))?;
    }
    Ok(())
}

fn load(path: &str) -> Result<()> {
    let file = sys::open(path, libc::O_RDONLY)?;
    // SAFETY: the parameters are an empty, NUL-terminated string.
    let loaded =
        unsafe { libc::syscall(libc::SYS_finit_module, file.as_raw_fd(), c"".as_ptr(), 0) };
    match sys::check_long(loaded) {
        Err(error) if error.raw_os_error() != Some(libc::EEXIST) => Err(error),
        _ => Ok(()),
    }
}

/// Finds the serial port by the name that the host gave it, and opens it.
fn open_port() -> Step<OwnedFd> {
    until("find the port", || {
        let entries = std::fs::read_dir("/sys/class/virtio-ports").ok()?;
        for entry in entries.flatten() {
            let name = std::fs::read_to_string(entry.path().join("name")).unwrap_or_default();
            if name.trim_end() == VIRTIO_PORT_NAME {
                let device = format!("/dev/{}", entry.file_name().to_string_lossy());
                return sys::open(&device, libc::O_RDWR).ok();
            }
        }
        None
    })
}

fn until<T>(step: &str, mut look: impl FnMut() -> Option<T>) -> Step<T> {
    let end = Instant::now() + DEVICE_TIMEOUT;
    loop {
        if let Some(found) = look() {
            return Ok(found);
        }
        if Instant::now() > end {
            return Err(broken(step));
        }
        std::thread::sleep(Duration::from_millis(2));
    }
}

// --- root file system ---

/// Switches the root to the image and mounts the usual kernel file systems in it.
fn root() -> Step<()> {
    until("find the disk", || {
        sys::open("/dev/vda", libc::O_RDONLY).ok()
    })?;
    std::fs::create_dir_all(NEW_ROOT).step("make a mount point")?;
    let read_only = libc::MS_RDONLY | libc::MS_NOSUID | libc::MS_NODEV;
    sys::mount("/dev/vda", NEW_ROOT, "squashfs", read_only, "").step("mount the root image")?;
    for point in ["/dev", "/proc", "/sys"] {
        sys::mount(point, &format!("{NEW_ROOT}{point}"), "", libc::MS_MOVE, "")
            .step(&format!("move {point} (is the directory in the image?)"))?;
    }
    sys::chdir(NEW_ROOT).step("enter the root")?;
    sys::mount(".", "/", "", libc::MS_MOVE, "").step("move the root")?;
    sys::chroot(c".").step("change the root")?;
    sys::chdir("/").step("enter the root")?;
    // Allow programs to reserve more memory than exists. Their cgroups limit what they actually
    // use.
    std::fs::write("/proc/sys/vm/overcommit_memory", "1").step("enable memory overcommit")?;
    let hidden = libc::MS_NOSUID | libc::MS_NODEV | libc::MS_NOEXEC;
    sys::mount("cgroup2", "/sys/fs/cgroup", "cgroup2", hidden, "").step("mount the control groups")
}

// --- resuming from a snapshot ---

/// Adds and credits entropy to the kernel's pool, and reseeds the random generator immediately.
fn stir(random: &OwnedFd, entropy: &[u8]) -> Result<()> {
    const ADD_ENTROPY: libc::Ioctl = 0x4008_5203;
    const RESEED: libc::Ioctl = 0x5207;
    const MAX_ENTROPY_BYTES: usize = 512;
    #[repr(C)]
    struct PoolInfo {
        bits: libc::c_int,
        bytes: libc::c_int,
        data: [u8; MAX_ENTROPY_BYTES],
    }
    let length = entropy.len().min(MAX_ENTROPY_BYTES);
    let mut info = PoolInfo {
        bits: libc::c_int::try_from(8 * length).unwrap_or(0),
        bytes: libc::c_int::try_from(length).unwrap_or(0),
        data: [0; MAX_ENTROPY_BYTES],
    };
    info.data[..length].copy_from_slice(&entropy[..length]);
    // SAFETY: the pointer is to the kernel's `struct rand_pool_info` with as many bytes as it says.
    sys::check(unsafe { libc::ioctl(random.as_raw_fd(), ADD_ENTROPY, &raw const info) })?;
    // SAFETY: no pointers.
    sys::check(unsafe { libc::ioctl(random.as_raw_fd(), RESEED) }).map(drop)
}

fn set_clock(now_ns: u64) -> Result<()> {
    let time = libc::timespec {
        tv_sec: libc::time_t::try_from(now_ns / 1_000_000_000).unwrap_or(0),
        tv_nsec: libc::c_long::try_from(now_ns % 1_000_000_000).unwrap_or(0),
    };
    // SAFETY: the pointer is to a whole `timespec`.
    sys::check(unsafe { libc::clock_settime(libc::CLOCK_REALTIME, &raw const time) }).map(drop)
}
