//! The entry point of the `gavel` program.
#![forbid(unsafe_code)]
mod amqp;
mod cli;
mod client;
mod config;
mod contests;
mod http;
mod process;
mod service;
mod system;
mod verify;
fn main() -> std::process::ExitCode {
    process::open_files::allow_all();
    cli::commands::run()
}
