//! The two FIFOs between the manager and one process.

use std::fs::File;
use std::io::Result;
use std::sync::Arc;

use sandboxes::fifo::Fifo;

/// The FIFOs of one process. Programs that open them by path may use them in either direction.
pub(super) struct Link {
    pub(super) to_process: Fifo,
    pub(super) to_manager: Fifo,
    /// Keeps what a process writes to its standard output until the manager opens the FIFO.
    reader: Option<File>,
    /// The ends that hide from each program that the other has closed its own.
    held: Option<[File; 2]>,
}

impl Link {
    pub(super) fn new() -> Result<Self> {
        Ok(Self {
            to_process: Fifo::new()?,
            to_manager: Fifo::new()?,
            reader: None,
            held: None,
        })
    }

    /// Keeps both programs from seeing an end of file or a broken pipe.
    pub(super) fn keep_open(&mut self) -> Result<()> {
        self.held = Some([
            self.to_process.open_both_ends()?,
            self.to_manager.open_both_ends()?,
        ]);
        Ok(())
    }

    /// Opens the standard input and output of the process.
    pub(super) fn streams(&mut self) -> Result<(Arc<File>, Arc<File>)> {
        self.reader = Some(self.to_manager.reader()?);
        let input = self.to_process.reader()?;
        let output = self.to_manager.writer()?;
        Ok((Arc::new(input), Arc::new(output)))
    }

    /// Lets the programs see the end of file from now on.
    pub(super) fn stop_keeping_open(&mut self) {
        self.held = None;
    }

    /// Wakes a program that waits in `open` for a partner that has ended.
    pub(super) fn release(&self) {
        // If this fails, the program keeps waiting and is stopped as idle.
        drop((
            self.to_process.open_both_ends(),
            self.to_manager.open_both_ends(),
        ));
    }

    pub(super) fn was_changed(&self) -> bool {
        self.to_process.has_changed_permissions() || self.to_manager.has_changed_permissions()
    }
}
