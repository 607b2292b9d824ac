//! `gavel verify --hostile`: tests the sandbox backends with attack programs.

mod backends;
pub(super) mod command;
mod show;
