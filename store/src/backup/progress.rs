//! Progress reports of operations that read a whole store.

/// Receives progress reports. They can come thousands of times a second.
pub trait Progress {
    /// Reports that the step has processed `bytes`, out of `total` if that is known.
    fn report(&self, step: &str, bytes: u64, total: Option<u64>);
}

/// Ignores all reports.
impl Progress for () {
    fn report(&self, _: &str, _: u64, _: Option<u64>) {}
}
