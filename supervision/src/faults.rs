//! Fault injection for tests, disabled by default. A test can make an actor panic with a message,
//! make a named point in the code panic, or kill the process at such a point to simulate a machine
//! failure.

use std::collections::HashMap;
use std::sync::Arc;

use actix::prelude::*;
use parking_lot::Mutex;

/// The fault injection settings and the armed points. [`Faults::off`] costs one branch per point.
#[derive(Clone, Debug, Default)]
pub struct Faults {
    armed: Option<Arc<Mutex<HashMap<String, u32>>>>,
    deadly: Option<Arc<CrashTriggers>>,
}

/// The conditions under which fault injection kills the process.
#[derive(Debug, Default)]
pub struct CrashTriggers {
    /// The name of a point; empty for none.
    pub at: String,
    /// A text that kills the process when a submission's source contains it; empty for none.
    pub poison: String,
}

impl Faults {
    /// Disables fault injection.
    #[must_use]
    pub fn off() -> Self {
        Self::default()
    }

    /// Enables fault injection, with no point armed yet.
    #[must_use]
    pub fn on() -> Self {
        Self {
            armed: Some(Arc::default()),
            deadly: None,
        }
    }

    /// Enables fault injection, and kills the process under the conditions in `deadly`.
    #[must_use]
    pub fn with_kill_switch(deadly: CrashTriggers) -> Self {
        Self {
            deadly: Some(Arc::new(deadly)),
            ..Self::on()
        }
    }

    /// Marks a point where a crash would do the most damage, and kills the process if configured
    /// to.
    pub fn crash_point(&self, name: &str) {
        if self.deadly.as_ref().is_some_and(|deadly| deadly.at == name) {
            die(name);
        }
    }

    /// Kills the process if one of these sources contains the poison text. Called when judging
    /// starts.
    pub fn kill_if_poisoned<'a>(&self, sources: impl IntoIterator<Item = &'a [u8]>) {
        let Some(deadly) = self.deadly.as_ref().filter(|it| !it.poison.is_empty()) else {
            return;
        };
        let poison = deadly.poison.as_bytes();
        let is_in = |source: &[u8]| source.windows(poison.len()).any(|part| part == poison);
        if sources.into_iter().any(is_in) {
            die("poison");
        }
    }

    /// Whether fault injection is enabled.
    #[must_use]
    pub fn is_on(&self) -> bool {
        self.armed.is_some()
    }

    /// Makes the next `times` visits to `point` panic. Returns whether fault injection is enabled.
    pub fn arm_panic_point(&self, point: &str, times: u32) -> bool {
        if let Some(armed) = &self.armed {
            armed.lock().insert(point.to_owned(), times);
        }
        self.is_on()
    }

    /// Marks a point where a test can inject a panic.
    ///
    /// # Panics
    /// If a test has armed the point.
    pub fn panic_point(&self, name: &str) {
        if let Some(armed) = &self.armed {
            let mut armed = armed.lock();
            let Some(left) = armed.get_mut(name).filter(|left| **left > 0) else {
                return;
            };
            *left -= 1;
            drop(armed);
            panic!("injected panic at {name}");
        }
    }
}

/// Kills this process with SIGKILL.
fn die(why: &str) {
    tracing::error!(why, "an injected fault is killing this process");
    let own = rustix::process::getpid();
    // This does not return. If the kernel refused the signal, the test would notice that the
    // process is still running.
    let _ = rustix::process::kill_process(own, rustix::process::Signal::KILL);
}

/// Where an injected panic happens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PanicPlace {
    /// In the message handler.
    Handler,
    /// In a future spawned on the actor's context, as an interval or a stream would.
    Spawned,
}

/// Makes an actor panic. Only [`super::Supervision::inject_panic`] sends it, and only if fault
/// injection is enabled.
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "()")]
pub struct InjectPanic {
    /// Where the panic happens.
    pub place: PanicPlace,
}

impl InjectPanic {
    /// Triggers the panic.
    ///
    /// # Panics
    /// Always, either here or in a spawned future.
    pub fn fire<A>(self, ctx: &mut A::Context)
    where
        A: Actor,
        A::Context: AsyncContext<A>,
    {
        match self.place {
            PanicPlace::Handler => panic!("injected panic in a handler"),
            PanicPlace::Spawned => {
                ctx.spawn(fut::wrap_future::<_, A>(async {
                    panic!("injected panic in a spawned future")
                }));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::panic::{AssertUnwindSafe, catch_unwind};

    #[test]
    fn armed_fault_point_panics_the_requested_number_of_times() {
        let faults = Faults::on();
        assert!(faults.arm_panic_point("here", 2));
        let hits = (0..4)
            .filter(|_| catch_unwind(AssertUnwindSafe(|| faults.panic_point("here"))).is_err())
            .count();
        assert_eq!(hits, 2);
    }

    #[test]
    fn fault_points_cannot_be_armed_when_disabled() {
        let faults = Faults::off();
        assert!(!faults.arm_panic_point("here", 1));
        faults.panic_point("here");
    }
}
