//! Prints the disk space of a data directory, for `gavel admin disk` and `gavel cluster status`.

use anstream::println;
use indicatif::HumanBytes;
use store::DiskUsage;

use crate::cli::table::plain;

/// Prints one line that begins with `subject`, and the warning if there is one.
pub(in crate::cli) fn print(subject: &str, disk: &DiskUsage) {
    let size = match disk.data_bytes {
        Some(bytes) => HumanBytes(bytes).to_string(),
        None => "not measured yet".to_owned(),
    };
    let growth = match disk.daily_growth_bytes {
        Some(bytes @ 0..) => format!(", growing by {} a day", HumanBytes(bytes.unsigned_abs())),
        Some(bytes) => format!(", shrinking by {} a day", HumanBytes(bytes.unsigned_abs())),
        None => String::new(),
    };
    let [free, whole] = [disk.free_bytes, disk.size_bytes].map(HumanBytes);
    println!("{subject}: {size}{growth}; {free} of {whole} are free");
    if let Some(warning) = &disk.warning {
        println!("  {}", plain(warning));
    }
}
