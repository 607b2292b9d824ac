//! Concurrent clients that compete for one problem, one contest and one key at a time, and record
//! what they see.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::history::{History, Operation};
use super::model::{Kind, Object, Outcome, Request};
use super::requests::{Api, GATEWAYS};
use crate::common::random::Random;
use crate::common::waiting::within;

/// One client stays with each gateway, so that a pause does not stop them all. The others roam.
const CLIENTS: usize = 6;
/// After this many operations, the clients write to a new object. This keeps a report readable.
const MAX_OPERATIONS: usize = 150;
/// They also do after this many writes with an unknown outcome. Each doubles the checker's time.
const MAX_UNKNOWN: usize = 3;
/// The pause after a 503 or no response.
const BACKOFF: Duration = Duration::from_millis(200);
/// The timeout for progress. It includes the two minutes after which a lost job is issued again.
const PROGRESS_TIMEOUT: Duration = Duration::from_mins(3);

/// The running clients. They stop when this is dropped.
pub(super) struct Clients {
    shared: Arc<Shared>,
    threads: Vec<JoinHandle<()>>,
}

struct Shared {
    api: Api,
    /// Distinguishes the objects from those of earlier clients of the cluster.
    round: usize,
    began: Instant,
    stopped: AtomicBool,
    next_number: AtomicUsize,
    history: Mutex<History>,
    /// Accepted submissions with their ids and problems. Their verdicts are read at the end.
    submitted: Mutex<Vec<(String, Object, Operation)>>,
}

impl Clients {
    pub(super) fn start(api: Api, random: &mut Random, round: usize) -> Self {
        let shared = Arc::new(Shared {
            api,
            round,
            began: Instant::now(),
            stopped: AtomicBool::new(false),
            next_number: AtomicUsize::new(1),
            history: Mutex::default(),
            submitted: Mutex::default(),
        });
        let spawn = |number: usize| {
            let mut client = Client {
                shared: Arc::clone(&shared),
                random: Random::new(random.next()),
                home: GATEWAYS.get(number).copied(),
            };
            std::thread::spawn(move || {
                while !client.shared.stopped.load(Ordering::Relaxed) {
                    client.act();
                }
            })
        };
        let threads = (0..CLIENTS).map(spawn).collect();
        Self { shared, threads }
    }

    pub(super) fn elapsed(&self) -> Duration {
        self.shared.began.elapsed()
    }

    pub(super) fn wait_for_writes(&self, more: usize) {
        let wanted = self.shared.history.lock().writes + more;
        self.wait("writes succeed", |history| history.writes >= wanted);
    }

    pub(super) fn wait_for_every_outcome(&self) {
        self.wait("every outcome occurs", History::has_every_outcome);
    }

    fn wait(&self, what: &str, holds: impl Fn(&History) -> bool) {
        within(what, PROGRESS_TIMEOUT, || {
            assert!(
                !self.threads.iter().any(JoinHandle::is_finished),
                "a client failed"
            );
            holds(&self.shared.history.lock())
        });
    }

    /// Reads every object at one gateway.
    pub(super) fn read_all(&self, gateway: &'static str) {
        let objects: Vec<Object> = self.shared.history.lock().objects.keys().cloned().collect();
        for object in &objects {
            let what = format!("{gateway} reads {object:?}");
            within(&what, PROGRESS_TIMEOUT, || {
                self.shared.send(gateway, object, Request::Read, "").0 != Outcome::Unknown
            });
        }
    }

    /// Stops the clients, reads every object at every gateway, and waits for the verdicts.
    pub(super) fn finish(mut self) -> History {
        let shared = &self.shared;
        shared.stopped.store(true, Ordering::Relaxed);
        for thread in self.threads.drain(..) {
            thread.join().expect("a client failed");
        }
        for gateway in GATEWAYS {
            self.read_all(gateway);
        }
        for (id, problem, mut operation) in shared.submitted.lock().drain(..) {
            let Request::Submit(answer) = operation.request else {
                unreachable!("{operation:?} is no submission");
            };
            within(&format!("{id} is judged"), PROGRESS_TIMEOUT, || {
                let testcase = shared.api.judged_with(&id, answer);
                operation.outcome = testcase.map_or(Outcome::Unknown, Outcome::Judged);
                testcase.is_some()
            });
            shared.history.lock().add(&problem, operation);
        }
        std::mem::take(&mut *shared.history.lock())
    }
}

impl Drop for Clients {
    fn drop(&mut self) {
        self.shared.stopped.store(true, Ordering::Relaxed);
        if std::thread::panicking() {
            eprintln!("{}", self.shared.history.lock().summary());
        }
    }
}

impl Shared {
    /// Sends a request and records it. See [`Api::send`].
    fn send(
        &self,
        gateway: &'static str,
        object: &Object,
        request: Request,
        tag: &str,
    ) -> (Outcome, String) {
        let is_running = self.api.directory.lock().contains_key(gateway);
        let began = self.began.elapsed();
        let (outcome, tag) = match is_running {
            true => self.api.send(gateway, object, request, tag),
            false => (Outcome::Unknown, String::new()),
        };
        let operation = Operation {
            gateway,
            began,
            ended: self.began.elapsed(),
            request,
            outcome,
        };
        if matches!((request, outcome), (Request::Submit(_), Outcome::Done)) {
            self.submitted
                .lock()
                .push((tag.clone(), object.clone(), operation));
            self.poll_elsewhere(tag.clone(), operation);
        } else if is_running {
            self.history.lock().add(object, operation);
        }
        if outcome == Outcome::Unknown {
            std::thread::sleep(BACKOFF);
        }
        (outcome, tag)
    }

    /// Records a new submission, and reads it at once at the next gateway.
    fn poll_elsewhere(&self, name: String, mut accepted: Operation) {
        let submission = Object {
            kind: Kind::Submission,
            name,
        };
        accepted.request = Request::Create(0);
        self.history.lock().add(&submission, accepted);
        let gateways = GATEWAYS.into_iter().cycle();
        let next = gateways.skip_while(|it| *it != accepted.gateway).nth(1);
        self.send(next.unwrap(), &submission, Request::Read, "");
    }

    /// Returns the objects of a kind. Only the last one is still written to.
    fn objects(&self, kind: Kind) -> Vec<Object> {
        let history = self.history.lock();
        let mut objects = Vec::new();
        loop {
            let name = format!("r{}n{}", self.round, objects.len());
            let object = Object { kind, name };
            let operations = history.objects.get(&object).map_or(&[][..], Vec::as_slice);
            objects.push(object);
            let unknown = operations
                .iter()
                .filter(|it| it.outcome == Outcome::Unknown);
            if operations.len() < MAX_OPERATIONS && unknown.count() < MAX_UNKNOWN {
                return objects;
            }
        }
    }
}

struct Client {
    shared: Arc<Shared>,
    random: Random,
    /// The only gateway that the client uses, if it does not roam.
    home: Option<&'static str>,
}

impl Client {
    /// Reads an object, changes it, and looks at the result.
    fn act(&mut self) {
        let kind = [Kind::Problem, Kind::Contest, Kind::Key][self.random.below(3)];
        let objects = self.shared.objects(kind);
        if self.random.below(4) == 0 {
            let any = &objects[self.random.below(objects.len())];
            self.send(any, Request::Read, "");
            return;
        }
        let object = objects.last().unwrap();
        let (seen, tag) = self.send(object, Request::Read, "");
        let new = self.shared.next_number.fetch_add(1, Ordering::Relaxed);
        let field = self.random.below(2);
        let write = match (kind, seen, self.random.below(8)) {
            (_, Outcome::Unknown, _) => return,
            (Kind::Key, Outcome::Found(fields), 2..) => Request::Revoke(fields),
            (Kind::Key, ..) => Request::Create(new),
            (_, Outcome::Found(fields), 4..) => Request::EditIf(field, new, fields),
            (_, Outcome::Found(_), 2..) => Request::Edit(field, new),
            (Kind::Contest, Outcome::Found(_), 1) => Request::Delete,
            (Kind::Contest, ..) => Request::Create(new),
            _ => Request::Upload(new),
        };
        self.send(object, write, &tag);
        let look = match kind {
            Kind::Key => Request::Use,
            Kind::Problem if field == 1 => Request::Submit(new),
            _ => Request::Read,
        };
        self.send(object, look, "");
    }

    fn send(&mut self, object: &Object, request: Request, tag: &str) -> (Outcome, String) {
        let any = GATEWAYS[self.random.below(GATEWAYS.len())];
        self.shared
            .send(self.home.unwrap_or(any), object, request, tag)
    }
}
