//! Shows the progress of a long command on standard error: a bar on a terminal, and otherwise a
//! line for each step and every few seconds.

use std::cell::{Cell, RefCell};
use std::io::IsTerminal;
use std::time::{Duration, Instant};

use indicatif::{HumanBytes, ProgressBar, ProgressStyle};
use store::Progress;

const LINE_INTERVAL: Duration = Duration::from_secs(10);

pub(super) struct ProgressDisplay {
    bar: Option<ProgressBar>,
    step: RefCell<String>,
    printed: Cell<Instant>,
}

impl ProgressDisplay {
    pub(super) fn new() -> Self {
        Self {
            bar: std::io::stderr().is_terminal().then(ProgressBar::no_length),
            step: RefCell::default(),
            printed: Cell::new(Instant::now()),
        }
    }
}

impl Progress for ProgressDisplay {
    fn report(&self, step: &str, bytes: u64, total: Option<u64>) {
        let is_new = *self.step.borrow() != step;
        if is_new {
            self.step.replace(step.to_owned());
        }
        if let Some(bar) = &self.bar {
            if is_new {
                let template = match total {
                    Some(_) => "{spinner} {msg} {bar:30} {bytes} of {total_bytes}, {elapsed}",
                    None => "{spinner} {msg}: {bytes}, {elapsed}",
                };
                let style = ProgressStyle::with_template(template);
                bar.set_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner()));
                bar.set_message(step.to_owned());
                bar.set_length(total.unwrap_or_default());
                bar.enable_steady_tick(Duration::from_millis(100));
            }
            bar.set_position(bytes);
        } else if is_new {
            self.printed.set(Instant::now());
            anstream::eprintln!("{step}");
        } else if self.printed.get().elapsed() >= LINE_INTERVAL {
            self.printed.set(Instant::now());
            let of = total.map_or_else(String::new, |it| format!(" of {}", HumanBytes(it)));
            anstream::eprintln!("{step}: {}{of}", HumanBytes(bytes));
        }
    }
}

impl Drop for ProgressDisplay {
    fn drop(&mut self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}
