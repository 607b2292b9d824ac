//! The entry point of the `gavel` program.
#![forbid(unsafe_code)]
mod cli;
mod client;
mod process;
fn main() -> std::process::ExitCode {
    process::open_files::allow_all();
    cli::commands::run()
}
