//! A TCP proxy to the broker that can cut connections and alter the bytes sent to the broker.

use std::sync::Arc;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;

pub(crate) struct Proxy {
    /// The broker's URL with the proxy's port.
    pub(crate) url: String,
    cut: Arc<Notify>,
}

impl Proxy {
    /// Starts a proxy to `url`. It replaces `from` with `to`, which has the same length, if it
    /// occurs within one read.
    pub(crate) async fn new(url: &str, from: &'static [u8], to: &'static [u8]) -> Self {
        assert_eq!(from.len(), to.len());
        let (rest, address) = url.rsplit_once('@').unwrap();
        let (address, vhost) = address.split_once('/').unwrap_or((address, "%2f"));
        let (address, vhost) = (address.to_owned(), vhost.to_owned());
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let cut = Arc::new(Notify::new());
        let lines = cut.clone();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let server = TcpStream::connect(&address).await.unwrap();
                let cut = lines.clone();
                tokio::spawn(async move {
                    tokio::select! {
                        () = carry(client, server, from, to) => (),
                        () = cut.notified() => (),
                    }
                });
            }
        });
        Self {
            url: format!("{rest}@127.0.0.1:{port}/{vhost}"),
            cut,
        }
    }

    /// Cuts the current connections. New ones are still accepted.
    pub(crate) fn cut(&self) {
        self.cut.notify_waiters();
    }
}

async fn carry(mut client: TcpStream, mut server: TcpStream, from: &[u8], to: &[u8]) {
    let (mut up, mut down) = (vec![0; 1 << 16], vec![0; 1 << 16]);
    loop {
        tokio::select! {
            read = client.read(&mut up) => match read {
                Ok(1..) => {
                    let bytes = &mut up[..read.unwrap()];
                    if !from.is_empty() && let Some(at) = bytes.windows(from.len()).position(|window| window == from) {
                        bytes[at..at + to.len()].copy_from_slice(to);
                    }
                    server.write_all(bytes).await.unwrap();
                }
                _ => return,
            },
            read = server.read(&mut down) => match read {
                Ok(1..) => client.write_all(&down[..read.unwrap()]).await.unwrap(),
                _ => return,
            },
        }
    }
}
