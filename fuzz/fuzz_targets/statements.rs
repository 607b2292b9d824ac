//! `cargo fuzz run statements --features libfuzzer`: see [`fuzz::statement`].
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| fuzz::statement(data));
