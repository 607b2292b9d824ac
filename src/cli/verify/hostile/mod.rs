//! `gavel verify --hostile`: tests the sandbox backends with attack programs.

pub(super) mod command;
mod show;
mod backends;
