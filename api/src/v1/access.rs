//! Accounts, keys, tokens and the data of users.

pub(crate) mod admin;
pub(crate) mod signing_in;
pub(crate) mod users;
