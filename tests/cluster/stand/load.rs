//! Background clients that keep submitting during a fault.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::client::{Acknowledged, Program, submit_until_taken};
use super::member::Directory;

/// The total time for which a client retries.
const PATIENCE: Duration = Duration::from_secs(90);

/// The running clients.
pub(crate) struct Load {
    end: Arc<AtomicBool>,
    taken: Arc<AtomicUsize>,
    clients: Vec<JoinHandle<Submitted>>,
}

/// The clients' results.
#[derive(Debug, Default)]
pub(crate) struct Submitted {
    /// The submissions that got a 202.
    pub(crate) acknowledged: Vec<Acknowledged>,
    /// The number of submissions that no gateway accepted despite retries.
    pub(crate) given_up: usize,
    /// The longest time between two responses to one client.
    pub(crate) longest_gap: Duration,
}

impl Submitted {
    /// Returns the number of requests that did not get a 202.
    pub(crate) fn refused(&self) -> u32 {
        self.acknowledged.iter().map(|one| one.refused).sum()
    }
}

impl Load {
    /// Two clients that submit one program each per `pause`, every third one wrong.
    pub(crate) fn start(directory: &Directory, pause: Duration) -> Self {
        let (end, taken) = (Arc::<AtomicBool>::default(), Arc::<AtomicUsize>::default());
        let clients = (0..2)
            .map(|client| {
                let (directory, end, taken) =
                    (Arc::clone(directory), Arc::clone(&end), Arc::clone(&taken));
                std::thread::spawn(move || submit(client, &directory, &end, &taken, pause))
            })
            .collect();
        Self {
            end,
            taken,
            clients,
        }
    }

    /// Waits until `more` further submissions have been accepted.
    pub(crate) fn take(&self, more: usize) {
        let until = self.taken.load(Ordering::Relaxed) + more;
        let deadline = Instant::now() + PATIENCE;
        while self.taken.load(Ordering::Relaxed) < until {
            assert!(
                Instant::now() < deadline,
                "{more} more submissions were not taken in"
            );
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// Stops the clients after their current submissions.
    pub(crate) fn stop(mut self) -> Submitted {
        self.end.store(true, Ordering::Relaxed);
        let mut all = Submitted::default();
        for client in self.clients.drain(..) {
            let one = client.join().unwrap();
            all.acknowledged.extend(one.acknowledged);
            all.given_up += one.given_up;
            all.longest_gap = all.longest_gap.max(one.longest_gap);
        }
        all
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        self.end.store(true, Ordering::Relaxed);
    }
}

fn submit(
    client: usize,
    directory: &Directory,
    end: &AtomicBool,
    taken: &AtomicUsize,
    pause: Duration,
) -> Submitted {
    let mut done = Submitted::default();
    let mut count = 0usize;
    let mut last = Instant::now();
    while !end.load(Ordering::Relaxed) {
        let mark = format!("client {client}, number {count}");
        let program = if count % 3 == 2 {
            Program::wrong(&mark)
        } else {
            Program::right(&mark)
        };
        match submit_until_taken(directory, client + count, &program, PATIENCE) {
            Some(one) => {
                done.acknowledged.push(one);
                taken.fetch_add(1, Ordering::Relaxed);
            }
            None => done.given_up += 1,
        }
        done.longest_gap = done.longest_gap.max(last.elapsed());
        last = Instant::now();
        count += 1;
        std::thread::sleep(pause);
    }
    done
}
