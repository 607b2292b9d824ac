//! The test harness: a running server, HTTP and WebSocket clients, and problem packages.

pub(crate) mod backends;
pub(crate) mod blocking;
pub(crate) mod dated;
pub(crate) mod disk;
pub(crate) mod environments;
pub(crate) mod feed;
pub(crate) mod functions;
pub(crate) mod gateway;
pub(crate) mod http;
pub(crate) mod imports;
pub(crate) mod languages;
pub(crate) mod left;
pub(crate) mod owners;
pub(crate) mod packages;
pub(crate) mod people;
pub(crate) mod process;
pub(crate) mod random;
pub(crate) mod receiver;
pub(crate) mod rejudging;
pub(crate) mod rosters;
pub(crate) mod routes;
pub(crate) mod seaweed;
pub(crate) mod server;
pub(crate) mod tasks;
pub(crate) mod waiting;
pub(crate) mod workspaces;
