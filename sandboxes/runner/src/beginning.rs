//! Prepares the directory in which programs start, when that is not the work directory.

use std::os::fd::{AsFd, AsRawFd, OwnedFd, RawFd};

use runner::protocol::FileToPlace;

use crate::descriptors::aside;
use crate::faults::{Step, StepContext, broken};
use crate::worker::Worker;
use crate::{files, sys};

/// The name of the directory that `Request::Furnish` creates in the work directory or the box.
pub(crate) const HERE: &str = "here";

impl Worker<'_> {
    /// Creates the directory in which programs start, and puts `files` into it.
    pub(crate) fn populate_dir(
        &mut self,
        files: &[FileToPlace],
        descriptors: Vec<OwnedFd>,
        writable: bool,
    ) -> Step<()> {
        self.untouched.forget();
        let work = self
            .work
            .as_ref()
            .ok_or_else(|| broken("find the work directory"))?;
        let owner = self.uid.filter(|_| writable);
        // In the work directory, a program with the same user could make the directory writable
        // again. The box is read-only for programs.
        let is_restricted = self.jail.access().is_some();
        let in_box = (self.shares_user || is_restricted) && !writable;
        let parent = if in_box { &self.place } else { work };
        // Later calls add files to the existing directory, or empty it if they have none.
        match &self.here {
            None => files::make_directories(parent, &[HERE.to_owned()], owner)?,
            Some(here) if files.is_empty() => {
                files::remove_all(here.as_raw_fd()).step("empty a directory")?;
            }
            Some(_) => {}
        }
        let name = sys::c(HERE).step("name a directory")?;
        let flags = libc::O_RDONLY | libc::O_DIRECTORY;
        let here = sys::open_beneath(parent.as_fd(), &name, flags, 0).step("open a directory")?;
        let shown = files::place(&here, files, &mut descriptors.into_iter(), owner, writable)?;
        if !shown.is_empty() {
            return Err(broken("mount a file outside the box"));
        }
        // A restricted worker needs the permission to add and remove files.
        let mode = if writable || is_restricted {
            0o700
        } else {
            0o555
        };
        sys::fchmod(here.as_raw_fd(), mode).step("set the mode of a directory")?;
        self.here = Some(if in_box && self.shares_user {
            sys::open(&format!("/box/{HERE}"), flags).step("open a directory")?
        } else {
            here
        });
        self.here_in_box = in_box;
        Ok(())
    }

    /// Returns the box as programs see it, for use as their current directory.
    pub(crate) fn seen_box(&mut self) -> Step<RawFd> {
        if !self.shares_user {
            return Ok(self.place.as_raw_fd());
        }
        let opened = match self.seen_box.take() {
            Some(opened) => opened,
            None => {
                aside(sys::open("/box", libc::O_RDONLY | libc::O_DIRECTORY).step("open the box")?)
                    .step("keep a descriptor")?
            }
        };
        Ok(self.seen_box.insert(opened).as_raw_fd())
    }
}
