//! Tests of the whole program: each starts the built binary, talks to it as a user would, and stops
//! it. One binary, so that the harness is built once and the program is linked once.

#![cfg(test)]

mod access;
mod answers;
mod backends;
mod bad_input;
mod bad_packages;
mod body_memory;
mod built_in;
mod cancelling;
mod cli;
mod cluster;
mod common;
mod communication;
mod connections;
mod contests;
mod conventions;
mod crash;
mod data;
mod demo;
mod environments;
mod every_backend;
mod fork_server;
mod formats;
mod full_disk;
mod functions;
mod guides;
mod languages;
mod monitoring;
mod named_files;
mod newcomer;
mod panics;
mod plain_folders;
mod pools;
mod released;
mod restarting;
mod runs;
mod scoreboards;
mod serving;
mod sessions;
mod starting;
mod statements;
mod subtasks;
mod uploads;
mod verify;
mod warm;
mod workspaces;
