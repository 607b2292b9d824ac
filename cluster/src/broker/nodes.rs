//! Selects the broker node that this process connects to, and moves connections away from a node.

use std::collections::HashMap;
use std::convert::Infallible;
use std::os::fd::OwnedFd;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;
use tokio::sync::watch;

use super::{ConnectionPurpose, connecting};

/// A node's index in the configuration.
pub(super) type Node = usize;

#[derive(Debug)]
pub(super) struct Nodes {
    /// The node to try first.
    first: AtomicUsize,
    /// The node of the newest connection for each purpose.
    at: Mutex<HashMap<ConnectionPurpose, Node>>,
    /// How many times each node was abandoned.
    left: watch::Sender<Vec<u64>>,
}

impl Nodes {
    pub(super) fn new(number: usize) -> Self {
        Self {
            // Processes start at different nodes to spread the load.
            first: AtomicUsize::new(std::process::id() as usize % number.max(1)),
            at: Mutex::default(),
            left: watch::Sender::new(vec![0; number]),
        }
    }

    pub(super) fn number(&self) -> usize {
        self.left.borrow().len()
    }

    pub(super) fn first(&self) -> Node {
        self.first.load(Ordering::Relaxed)
    }

    /// Returns the node `places` positions after `node`.
    pub(super) fn after(&self, node: Node, places: usize) -> Node {
        (node + places) % self.number().max(1)
    }

    /// Returns all nodes except `node`, beginning with the next one.
    pub(super) fn others(&self, node: Node) -> impl Iterator<Item = Node> {
        (1..self.number()).map(move |places| self.after(node, places))
    }

    /// Call this before connecting, because the node may be abandoned during the handshake.
    pub(super) fn line(&self, node: Node) -> Line {
        let mut left = self.left.subscribe();
        let before = left.borrow_and_update()[node];
        Line { node, before, left }
    }

    /// Records a new connection. Later connections try the same node first, so that a process uses
    /// a single node.
    pub(super) fn arrived(&self, purpose: ConnectionPurpose, line: &Line) {
        if !line.is_left() {
            self.first.store(line.node, Ordering::Relaxed);
        }
        self.at.lock().insert(purpose, line.node);
    }

    /// Makes later connections try another node than that of this connection first, unless they
    /// already do.
    pub(super) fn avoid_that_of(&self, purpose: ConnectionPurpose) {
        if let Some(node) = self.at.lock().get(&purpose) {
            self.avoid(*node);
        }
    }

    fn avoid(&self, node: Node) {
        let next = self.after(node, 1);
        let order = Ordering::Relaxed;
        let _ = self.first.compare_exchange(node, next, order, order);
    }

    /// Returns whether the newest connection for any purpose uses this node.
    pub(super) fn has(&self, node: Node) -> bool {
        self.at.lock().values().any(|at| *at == node)
    }

    /// Closes all connections to `node`. Later connections try `another` first.
    pub(super) fn leave(&self, node: Node, another: Node) {
        self.first.store(another, Ordering::Relaxed);
        self.left.send_modify(|left| left[node] += 1);
    }
}

/// Notifies a connection when its node is abandoned.
#[derive(Debug)]
pub(super) struct Line {
    node: Node,
    /// How many times the node had been abandoned before this connection was opened.
    before: u64,
    left: watch::Receiver<Vec<u64>>,
}

impl Line {
    fn is_left(&self) -> bool {
        self.left.borrow()[self.node] > self.before
    }

    /// Shuts down the socket when the node is abandoned, so that its users see a lost connection.
    pub(super) async fn ends(mut self, socket: Option<OwnedFd>) -> Infallible {
        let node = self.node;
        let before = self.before;
        let left = self.left.wait_for(|left| left[node] > before).await;
        if let (Ok(_), Some(socket)) = (left, &socket) {
            connecting::shut(socket);
        }
        std::future::pending().await
    }
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;
    use std::os::unix::net::UnixStream;

    use super::*;

    #[test]
    fn avoiding_a_node_advances_to_the_next_node_only_once() {
        let nodes = Nodes::new(3);
        nodes.arrived(ConnectionPurpose::Publish, &nodes.line(2));
        nodes.arrived(ConnectionPurpose::Stream, &nodes.line(2));
        nodes.avoid_that_of(ConnectionPurpose::Publish);
        assert_eq!(nodes.first(), 0);
        nodes.avoid_that_of(ConnectionPurpose::Stream);
        assert_eq!(nodes.first(), 0, "that is not where its trouble was");
        let late = nodes.line(1);
        nodes.leave(1, 2);
        nodes.arrived(ConnectionPurpose::Stream, &late);
        assert_eq!(nodes.first(), 2, "nobody goes back to a node that was left");
    }

    #[tokio::test]
    async fn connections_end_with_their_node_and_no_other() {
        let nodes = Nodes::new(2);
        let [left, right] = [0, 1].map(|node| {
            let (ours, theirs) = UnixStream::pair().unwrap();
            tokio::spawn(nodes.line(node).ends(Some(ours.into())));
            theirs.set_nonblocking(true).unwrap();
            tokio::net::UnixStream::from_std(theirs).unwrap()
        });
        nodes.leave(0, 1);
        left.readable().await.unwrap();
        assert_eq!(left.try_read(&mut [0]).unwrap(), 0);
        // Let the task that watches the other node see the change too.
        tokio::task::yield_now().await;
        let open = right.try_read(&mut [0]).unwrap_err();
        assert_eq!(open.kind(), ErrorKind::WouldBlock);
        nodes.leave(1, 0);
        right.readable().await.unwrap();
        assert_eq!(right.try_read(&mut [0]).unwrap(), 0);
    }
}
