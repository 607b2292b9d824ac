//! The harness: a running server, requests to it, its feed, problem packages to judge against.

pub(crate) mod disk;
pub(crate) mod feed;
pub(crate) mod http;
pub(crate) mod languages;
pub(crate) mod left;
pub(crate) mod packages;
pub(crate) mod people;
pub(crate) mod random;
pub(crate) mod receiver;
pub(crate) mod server;
pub(crate) mod walls;
pub(crate) mod workspaces;
