//! `cargo fuzz run spreadsheets --features libfuzzer`: see [`fuzz::spreadsheet`].
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| fuzz::spreadsheet(data));
