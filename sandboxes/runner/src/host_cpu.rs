//! Asks the host how much CPU time a virtual machine has really had.
//!
//! A guest's clock keeps running while the host withholds the CPU, and the guest's kernel charges
//! that time to the running program. But a program cannot have used more than the whole machine.

use runner::protocol::Reply;

use crate::faults::{Step, StepContext, broken};
use crate::worker::Worker;

impl Worker<'_> {
    /// Returns the machine's CPU time since the host sent the current run. The program goes on
    /// while the worker waits for the answer.
    pub(crate) fn ask_host_cpu(&mut self) -> Step<u64> {
        let sent = self.channel.send(&Reply::AskHostCpu, &[]);
        sent.step("ask the host for the machine's CPU time")?;
        loop {
            self.accept()?;
            if let Some(cpu_ns) = self.host_cpu_ns.take() {
                return Ok(cpu_ns);
            }
            if !self.channel.fill(true).step("read a request")? {
                return Err(broken("receive a message from the host"));
            }
        }
    }
}
