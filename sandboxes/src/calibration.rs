//! The fixed program that measures CPU speed, which is the runner's mode `calibrate`. It gives
//! emulated VMs their time factor, and judgehosts are compared by it.

use std::fs::File;
use std::sync::Arc;
use std::time::Duration;

use crate::link::embedded;
use crate::link::faults::step;
use crate::sandbox::{BackendError, Executable, Limits, Run};

/// The calibration program. It prints a checksum and its CPU time in nanoseconds.
#[derive(Debug)]
pub struct CalibrationProgram(Arc<File>);

impl CalibrationProgram {
    /// Copies the program into a memory file.
    ///
    /// # Errors
    /// Fails if that file cannot be created.
    pub fn new() -> Result<Self, BackendError> {
        let file = embedded::executable().map_err(step("copy the runner"))?;
        Ok(Self(Arc::new(file)))
    }

    /// Returns a run of the program that may take `cpu_limit`, and twice as much wall time.
    #[must_use]
    pub fn to_run(&self, cpu_limit: Duration) -> Run {
        Run {
            executable: Executable::File(Arc::clone(&self.0)),
            args: vec!["gavel-runner".to_owned(), "calibrate".to_owned()],
            env: Vec::new(),
            stdin: None,
            interaction: None,
            limits: Limits {
                cpu: cpu_limit,
                wall: cpu_limit * 2,
                // Its largest table has 8 MiB.
                memory_bytes: 32 << 20,
                output_bytes: 1 << 10,
                stderr_bytes: 1 << 10,
                processes: 4,
                open_files: 16,
                file_bytes: 1 << 10,
            },
            keep_work: false,
            starts_in_box: false,
            options: Default::default(),
        }
    }
}
