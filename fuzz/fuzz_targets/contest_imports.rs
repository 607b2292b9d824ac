//! `cargo fuzz run contest_imports --features libfuzzer`: see [`fuzz::contest_import`].
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| fuzz::contest_import(data));
