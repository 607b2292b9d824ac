//! Three gateways and three judgehosts. Each has a thread that restarts it when it dies, as a
//! service manager would.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

use super::{POISON, pending_at};
use crate::cluster::fixture::Fixture;
use crate::cluster::fixture::member::Member;

/// The delay before a restart.
const PAUSE: Duration = Duration::from_millis(200);

/// The members.
pub(super) struct Crew {
    gateways: Vec<Arc<Post>>,
    judgehosts: Vec<Arc<Post>>,
    starting: Arc<Starting>,
    starters: Mutex<Vec<JoinHandle<()>>>,
}

/// Whether dead members are restarted, and the number of restarts so far.
#[derive(Default)]
struct Starting {
    over: AtomicBool,
    starts: AtomicUsize,
}

/// One member.
pub(super) struct Post {
    member: Mutex<Member>,
    /// It must not be killed or frozen now.
    frozen: AtomicBool,
}

impl Post {
    /// Returns the member unless it is being started or frozen.
    pub(super) fn awake(&self) -> Option<MutexGuard<'_, Member>> {
        if self.is_frozen() {
            return None;
        }
        let mut member = self.member.try_lock()?;
        member.lives().then_some(member)
    }

    pub(super) fn is_frozen(&self) -> bool {
        self.frozen.load(Ordering::Relaxed)
    }

    /// Freezes the member for `time`. Meanwhile, `awake` returns `None`.
    pub(super) fn freeze(self: &Arc<Self>, time: Duration) -> Option<JoinHandle<()>> {
        use rustix::process::Signal;
        let member = self.awake()?;
        member.signal(Signal::STOP);
        self.frozen.store(true, Ordering::Relaxed);
        drop(member);
        let own = Arc::clone(self);
        Some(std::thread::spawn(move || {
            std::thread::sleep(time);
            own.member.lock().signal(Signal::CONT);
            own.frozen.store(false, Ordering::Relaxed);
        }))
    }
}

impl Crew {
    /// Starts all members and waits until they are ready.
    pub(super) fn start(fixture: &Fixture) -> Self {
        let post = |member: Member| {
            member.ready();
            Arc::new(Post {
                member: Mutex::new(member),
                frozen: AtomicBool::new(false),
            })
        };
        let gateways = ["g1", "g2", "g3"].map(|name| {
            let mut start = fixture.member("gateway", name);
            // The final check counts events, and expects only those of its own submissions.
            start
                .arguments
                .extend(["--set", "canary.interval=0s"].map(String::from));
            post(fixture.start(start))
        });
        let judgehosts = ["j1", "j2", "j3"].map(|name| {
            let mut start = fixture.member("judgehost", name);
            let poison = format!("debug.poison={POISON}");
            for key in ["debug.faults=true", &poison] {
                start.arguments.extend(["--set".to_owned(), key.to_owned()]);
            }
            post(fixture.start(start))
        });
        let starting = Arc::<Starting>::default();
        let all = gateways.iter().chain(&judgehosts);
        let starters = all.map(|post| {
            let post = Arc::clone(post);
            let starting = Arc::clone(&starting);
            std::thread::spawn(move || starting.keep(&post))
        });
        Self {
            starters: Mutex::new(starters.collect()),
            gateways: gateways.to_vec(),
            judgehosts: judgehosts.to_vec(),
            starting,
        }
    }

    pub(super) fn gateways(&self) -> &[Arc<Post>] {
        &self.gateways
    }

    pub(super) fn judgehosts(&self) -> &[Arc<Post>] {
        &self.judgehosts
    }

    /// Returns the highest number of pending submissions at any gateway, or `None` if one does not
    /// respond.
    pub(super) fn pending(&self, fixture: &Fixture) -> Option<usize> {
        let urls: Vec<String> = fixture.directory.lock().values().cloned().collect();
        if urls.len() < self.gateways.len() {
            return None;
        }
        let all: Option<Vec<usize>> = urls.iter().map(|url| pending_at(url)).collect();
        all?.into_iter().max()
    }

    /// Locks and returns all gateways.
    pub(super) fn hold_gateways(&self) -> Vec<MutexGuard<'_, Member>> {
        self.gateways
            .iter()
            .map(|post| post.member.lock())
            .collect()
    }

    /// Disables restarts and returns how many there were.
    pub(super) fn stop_starting(&self) -> usize {
        self.starting.over.store(true, Ordering::Relaxed);
        for starter in self.starters.lock().drain(..) {
            starter.join().unwrap();
        }
        self.starting.starts.load(Ordering::Relaxed)
    }
}

impl Drop for Crew {
    fn drop(&mut self) {
        self.starting.over.store(true, Ordering::Relaxed);
    }
}

impl Starting {
    fn keep(&self, post: &Post) {
        while !self.over.load(Ordering::Relaxed) {
            std::thread::sleep(PAUSE);
            let mut member = post.member.lock();
            if member.lives() {
                continue;
            }
            // The broker may refuse the member right now. In that case, log the failure and retry.
            let started = std::panic::catch_unwind(AssertUnwindSafe(|| member.start_again()));
            match started {
                Ok(()) => drop(self.starts.fetch_add(1, Ordering::Relaxed)),
                Err(_) => eprintln!("{} did not start", member.start.name),
            }
        }
    }
}
