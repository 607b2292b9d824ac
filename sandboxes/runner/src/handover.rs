//! Sends and receives single packets with descriptors between a worker and its sandbox's init. An
//! init runs this code, so it must not allocate and it bypasses libc.

use std::io::{Error, Result};
use std::os::fd::{FromRawFd, OwnedFd, RawFd};

use libc::c_long;

use crate::sys::bare;

/// The maximum number of descriptors per packet.
const MAX_DESCRIPTORS: usize = 3;

/// The descriptors received with a packet.
pub(crate) type Descriptors = [Option<OwnedFd>; MAX_DESCRIPTORS];

/// An aligned control buffer for the descriptors.
#[repr(align(8))]
struct ControlSpace([u8; 64]);

/// Sends one packet.
pub(crate) fn send(socket: RawFd, bytes: &[u8], descriptors: &[RawFd]) -> Result<()> {
    if descriptors.len() > MAX_DESCRIPTORS {
        return Err(Error::from_raw_os_error(libc::EINVAL));
    }
    let mut control = ControlSpace([0; 64]);
    let mut vector = libc::iovec {
        iov_base: bytes.as_ptr().cast_mut().cast(),
        iov_len: bytes.len(),
    };
    // SAFETY: `msghdr` is plain data for which zero is valid.
    let mut message: libc::msghdr = unsafe { std::mem::zeroed() };
    message.msg_iov = &raw mut vector;
    message.msg_iovlen = 1;
    if !descriptors.is_empty() {
        let length = size_of_val(descriptors) as u32;
        message.msg_control = control.0.as_mut_ptr().cast();
        // SAFETY: no pointers are followed.
        message.msg_controllen = unsafe { libc::CMSG_SPACE(length) } as usize;
        // SAFETY: the control buffer is aligned and fits a header and the descriptors, so the
        // header is not null.
        unsafe {
            let part = libc::CMSG_FIRSTHDR(&raw const message);
            (*part).cmsg_level = libc::SOL_SOCKET;
            (*part).cmsg_type = libc::SCM_RIGHTS;
            (*part).cmsg_len = libc::CMSG_LEN(length) as usize;
            let data = libc::CMSG_DATA(part).cast::<RawFd>();
            for (index, descriptor) in descriptors.iter().enumerate() {
                data.add(index).write_unaligned(*descriptor);
            }
        }
    }
    let at = &raw const message as c_long;
    let flags = libc::MSG_NOSIGNAL.into();
    // SAFETY: every pointer in `message` is to memory that lives until the call returns, with its
    // true length.
    unsafe { bare::call(libc::SYS_sendmsg, [socket.into(), at, flags, 0, 0]) }.map(drop)
}

/// Receives one packet. A length of zero means that the peer has disconnected.
pub(crate) fn receive(socket: RawFd, bytes: &mut [u8]) -> Result<(usize, Descriptors)> {
    let mut control = ControlSpace([0; 64]);
    let mut vector = libc::iovec {
        iov_base: bytes.as_mut_ptr().cast(),
        iov_len: bytes.len(),
    };
    // SAFETY: `msghdr` is plain data for which zero is valid.
    let mut message: libc::msghdr = unsafe { std::mem::zeroed() };
    message.msg_iov = &raw mut vector;
    message.msg_iovlen = 1;
    message.msg_control = control.0.as_mut_ptr().cast();
    // SAFETY: no pointers are followed. The kernel closes descriptors that do not fit.
    message.msg_controllen =
        unsafe { libc::CMSG_LEN(size_of::<[RawFd; MAX_DESCRIPTORS]>() as u32) } as usize;
    let at = &raw mut message as c_long;
    let flags = libc::MSG_CMSG_CLOEXEC.into();
    // SAFETY: every pointer in `message` is to memory that lives until the call returns, with its
    // true length.
    let count = unsafe { bare::call(libc::SYS_recvmsg, [socket.into(), at, flags, 0, 0]) }?;
    let count = usize::try_from(count).unwrap_or(0);
    // SAFETY: the kernel has filled `message` and its control buffer. A non-null header is followed
    // by as much data as it declares.
    let descriptors = unsafe {
        let part = libc::CMSG_FIRSTHDR(&raw const message);
        if part.is_null() || (*part).cmsg_type != libc::SCM_RIGHTS {
            return Ok((count, Descriptors::default()));
        }
        let data = libc::CMSG_DATA(part).cast::<RawFd>();
        let number = ((*part).cmsg_len - libc::CMSG_LEN(0) as usize) / size_of::<RawFd>();
        let take = |index| OwnedFd::from_raw_fd(data.add(index).read_unaligned());
        std::array::from_fn(|index| (index < number).then(|| take(index)))
    };
    Ok((count, descriptors))
}
