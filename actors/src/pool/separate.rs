//! Sandboxes for programs that run on one slot at the same time and must not notice each other.
//!
//! The ordinary sandboxes of a slot share a user and a network namespace, so a program could see
//! the socket names and pending signals of another. These belong to twins of the slot instead,
//! which share only its CPU.

use std::sync::Arc;

use actix::prelude::*;
use sandboxes::sandbox::{BackendError, Slot};
use tokio::time::timeout;

use super::{PREPARE_WITHIN, Pool};
use crate::sandbox::{BackendHealth, SandboxHandle};

/// Asks for a fresh sandbox on the twin of a slot. Only the holder of the slot's lease does this.
#[derive(Message)]
#[rtype(result = "Result<SandboxHandle, BackendError>")]
pub(super) struct TakeSeparateSandbox {
    pub(super) twin: Slot,
}

impl Handler<TakeSeparateSandbox> for Pool {
    type Result = ResponseActFuture<Self, Result<SandboxHandle, BackendError>>;

    fn handle(&mut self, message: TakeSeparateSandbox, _: &mut Self::Context) -> Self::Result {
        let backend = Arc::clone(&self.backend);
        let twin = message.twin;
        let prepared = async move {
            let late = || BackendError::Lost("timed out while creating a sandbox".to_owned());
            let prepared = timeout(PREPARE_WITHIN, backend.prepare(twin)).await;
            prepared.unwrap_or_else(|_| Err(late()))
        };
        Box::pin(prepared.into_actor(self).map(move |prepared, pool, ctx| {
            prepared
                .inspect_err(|error| pool.handle.backend_failed(error))
                .map(|sandbox| pool.start_child(None, twin, sandbox, ctx))
        }))
    }
}
