//! Tests that run real toolchains and hostile programs in real sandboxes.

#![cfg(test)]

mod fork_server;
mod hostile;
mod language_tests;
mod languages;
mod languages_support;
mod microvm;
mod prepared;
mod standards;
