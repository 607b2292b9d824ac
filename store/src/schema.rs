//! The stored form of rows: their keys, their layouts and their encoding.

pub(crate) mod bundles;
pub(crate) mod codec;
pub(crate) mod compression;
pub(crate) mod convert;
pub(crate) mod event_numbers;
pub(crate) mod expiry_keys;
#[cfg(test)]
pub(crate) mod golden;
pub(crate) mod groups;
pub(crate) mod keys;
pub(crate) mod layouts;
pub(crate) mod packs;
#[cfg(test)]
mod upcast_tests;
