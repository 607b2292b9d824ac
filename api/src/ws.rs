//! The WebSocket at `/ws`, and its description.

pub(crate) mod asyncapi;
mod parameters;
mod requests;
pub(crate) mod session;
pub(crate) mod websocket;
