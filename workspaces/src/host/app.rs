//! Generates an app, starts it, waits until it responds, and restarts it when it exits or hangs.

use std::time::{Duration, Instant};

use hyper::body::Bytes;
use sandboxes::workspace::WORK_DIR;
use tokio::time::sleep;

use super::active_sandbox::ActiveSandbox;
use super::cache;
use super::changing::{STOPPED, fingerprint};
use super::diagnosis;
use super::failure::Failure;
use super::life::{End, Life};
use super::throttling::within;
use crate::state::{Reason, State};

const SECOND: Duration = Duration::from_secs(1);
/// A changed app must outlive its first response by this long.
const TRIAL: Duration = SECOND;
/// An app that has run for this long gets all of its restarts back.
const STABLE_AFTER: Duration = Duration::from_mins(10);

/// When a session leader exits, the kernel sends `SIGHUP` to the terminal's foreground process
/// group. This shell leads the session, runs the command as a job, and returns to the foreground
/// before it exits. Processes that the command leaves behind therefore get no signal.
const WITHOUT_HANGUP: [&str; 4] = ["sh", "-mc", "trap '' TSTP; \"$@\"; exit $?", "sh"];

/// How one run of an app ended.
enum Exit {
    /// The command exited with this code.
    Code(i32),
    /// The processes that the command left in the background ended. Their exit codes are unknown.
    Background,
    /// The app did not respond after a restart.
    Unresponsive,
    /// The app stopped answering its health checks.
    Hung,
    /// A user stopped the change whose version was starting.
    ChangeStopped,
}

impl Life {
    /// Returns when the app has ended and will not be restarted.
    pub(super) async fn run_app(&self, mut sandbox: ActiveSandbox) -> Result<End, Failure> {
        let profile = &self.running.profile;
        if profile.port.is_none() {
            return Err(Failure::Described(
                "its profile no longer serves apps".to_owned(),
            ));
        }
        self.set_app_environment(&mut sandbox);
        self.running
            .change(|it| it.hides_dotfiles = profile.hide_dotfiles);
        if self.is_resumed {
            sandbox.set("GAVEL_REUSED", "1");
        }
        if profile.serve.is_empty() {
            return self.supervise(sandbox, &profile.command, None).await;
        }
        let has_task = self.running.options.prompt.is_some() && !profile.command.is_empty();
        let mut generated = None;
        if has_task && !self.is_resumed && !self.reuse(&mut sandbox).await? {
            self.wait_because("the generator was still running".to_owned());
            let before = match profile.generates() {
                true => fingerprint(&sandbox).await,
                false => None,
            };
            if let code @ 1.. = run(&sandbox, &profile.command).await? {
                return Ok(self.app_exited(&Exit::Code(code)));
            }
            if before.is_some() && before == fingerprint(&sandbox).await {
                self.wait_because(format!("the files in {WORK_DIR} are as they were"));
                return Ok((Reason::Failed, "the generator changed nothing".to_owned()));
            }
            // What a user has typed is private, and a program that still runs may be the app.
            let is_pure =
                self.running.terminal.used_at().1.is_none() && !sandbox.sandbox.usage().is_alive;
            if self.key.is_some() && is_pure {
                generated = sandbox.collect(cache::MAX_ENTRY_BYTES).await.ok();
            }
        }
        self.running.change(|it| it.advance_to(State::Deploying));
        self.supervise(sandbox, &profile.serve, generated).await
    }

    fn set_app_environment(&self, sandbox: &mut ActiveSandbox) {
        sandbox.set("PORT", &self.port().to_string());
        let host = self.running.options.app_host.as_deref().unwrap_or_default();
        for (name, value) in [
            ("GAVEL_APP_HOST", host),
            ("__VITE_ADDITIONAL_SERVER_ALLOWED_HOSTS", host),
            ("GAVEL_MODEL", &self.shared.config.model),
        ] {
            if !value.is_empty() && !self.running.profile.env.contains_key(name) {
                sandbox.set(name, value);
            }
        }
    }

    async fn reuse(&self, sandbox: &mut ActiveSandbox) -> Result<bool, Failure> {
        let key = self
            .key
            .as_ref()
            .filter(|_| !self.running.options.regenerate);
        let Some(archive) = key.and_then(|key| self.shared.generated.get(key)) else {
            return Ok(false);
        };
        sandbox.unpack(WORK_DIR, &archive).await?;
        sandbox.set("GAVEL_REUSED", "1");
        self.running.change(|it| it.reused = true);
        Ok(true)
    }

    /// Runs the app. It is restarted only if it has been ready, because a failure to start would
    /// repeat itself. The `generated` files enter the cache when it responds.
    async fn supervise(
        &self,
        mut sandbox: ActiveSandbox,
        args: &[String],
        mut generated: Option<Bytes>,
    ) -> Result<End, Failure> {
        let max = self.running.profile.restarts;
        let mut restarts = 0;
        loop {
            // A release command may reset the app's data, so it runs once for each version.
            match self.was_ready() && !self.running.saved.has_draft() {
                true => sandbox.set("GAVEL_RELEASED", "1"),
                false => sandbox.unset("GAVEL_RELEASED"),
            }
            let began = Instant::now();
            let next = tokio::select! {
                exit = self.serve(&sandbox, args) => Err(exit?),
                next = self.attend(&sandbox, generated.take()) => next,
                () = self.running.draft_is_stopped() => Err(Exit::ChangeStopped),
            };
            sandbox.set("GAVEL_REUSED", "1");
            let exit = match next {
                Ok(prompt) => {
                    self.change_app(&mut sandbox, &prompt).await?;
                    continue;
                }
                Err(exit) if self.running.saved.has_draft() => {
                    self.undo_change(&sandbox, &self.change_failure(&exit).await)
                        .await?;
                    continue;
                }
                Err(exit) => exit,
            };
            if !self.was_ready() || matches!(exit, Exit::Unresponsive) {
                return Ok(self.app_exited(&exit));
            }
            if began.elapsed() > STABLE_AFTER {
                restarts = 0;
            }
            if restarts == max {
                return Ok(self.app_exited(&exit));
            }
            self.running.change(|it| it.restarting = true);
            // A surviving child process could still hold the port.
            self.running.stop_programs().await?;
            sleep(SECOND / 2 * (1 << restarts.min(6))).await;
            restarts += 1;
            let cause = self.restart_cause(&exit);
            self.running.change(|it| {
                it.restarts += 1;
                it.log(&format!("Restart {restarts} of {max} after {cause}"));
            });
            metrics::counter!("gavel_app_restarts_total").increment(1);
        }
    }

    async fn serve(&self, sandbox: &ActiveSandbox, args: &[String]) -> Result<Exit, Failure> {
        let code = run(sandbox, args).await?;
        if code != 0 || !sandbox.sandbox.usage().is_alive {
            return Ok(Exit::Code(code));
        }
        // If a ready app stops responding as its command succeeds, it has exited.
        let is_starting = !self.was_ready() || self.running.status.borrow().restarting;
        if !is_starting && self.running.connect().await.is_err() {
            return Ok(Exit::Code(0));
        }
        while sandbox.sandbox.usage().is_alive {
            sleep(SECOND).await;
        }
        Ok(match self.was_ready() {
            true => Exit::Background,
            false => Exit::Code(0),
        })
    }

    /// Waits until the app responds, and watches it until a follow-up prompt arrives.
    async fn attend(
        &self,
        sandbox: &ActiveSandbox,
        generated: Option<Bytes>,
    ) -> Result<String, Exit> {
        let running = &self.running;
        let profile = &self.running.profile;
        // The limit of the first start includes the generator, so `Life::watch` enforces it.
        let limit = if self.was_ready() {
            profile.ready_within.0
        } else {
            Duration::MAX
        };
        if within(&sandbox.sandbox, limit, self.responds(sandbox)).await != Some(true) {
            return Err(Exit::Unresponsive);
        }
        if let Some((key, archive)) = self.key.clone().zip(generated) {
            self.shared.generated.keep(key, archive);
        }
        if running.saved.has_draft() {
            sleep(TRIAL).await;
            running.saved.set_draft(false);
        }
        let saving = running.save(|it| {
            it.advance_to(State::Ready);
            (it.restarting, it.unresponsive) = (false, false);
            it.changeable = profile.generates() && !profile.serve.is_empty();
            if running.next_prompt.borrow().is_none() {
                it.finish_change();
            }
        });
        saving.await;
        tokio::select! {
            prompt = running.take_prompt() => Ok(prompt),
            () = self.hangs(sandbox) => Err(Exit::Hung),
            never = running.keep_saving() => match never {},
        }
    }

    fn restart_cause(&self, exit: &Exit) -> String {
        let output = self.running.terminal.lines();
        match (exit, diagnosis::last_error(&output)) {
            (Exit::Hung, _) => "a hang: the app stopped responding".to_owned(),
            (Exit::Code(0), _) => "the app exited".to_owned(),
            (_, Some(error)) => format!("a crash: {error}"),
            (Exit::Code(code), None) => format!("a crash with exit code {code}"),
            (_, None) => "a crash".to_owned(),
        }
    }

    async fn change_failure(&self, exit: &Exit) -> String {
        let obstacle = self.running.obstacle.lock().take().unwrap_or_default();
        match exit {
            Exit::Unresponsive => format!("the changed app did not become ready: {obstacle}"),
            Exit::ChangeStopped => STOPPED.to_owned(),
            _ => self.with_cause("the changed app exited").await,
        }
    }

    fn app_exited(&self, exit: &Exit) -> End {
        let end = match *exit {
            Exit::Code(code) => match self.exited(code) {
                (Reason::Completed, _) => (Reason::Failed, "its app kept exiting".to_owned()),
                (reason, message) if code == 0 => (reason, format!("{message} ({})", self.port())),
                end => end,
            },
            Exit::ChangeStopped => (Reason::Failed, STOPPED.to_owned()),
            Exit::Background => (Reason::Failed, "its background processes ended".to_owned()),
            Exit::Hung => {
                self.wait_because(format!(
                    "GET {} gets no answer",
                    self.running.profile.health
                ));
                return (Reason::Failed, "its app stopped responding".to_owned());
            }
            Exit::Unresponsive => {
                let message = "its app did not respond after a restart";
                return (Reason::Failed, message.to_owned());
            }
        };
        *self.running.obstacle.lock() = None;
        end
    }

    fn was_ready(&self) -> bool {
        self.running.status.borrow().state == State::Ready
    }

    pub(super) fn port(&self) -> u16 {
        self.running.profile.port.unwrap_or_default()
    }
}

pub(super) async fn run(sandbox: &ActiveSandbox, args: &[String]) -> Result<i32, Failure> {
    sandbox
        .run(&[&WITHOUT_HANGUP.map(str::to_owned), args].concat())
        .await
}
