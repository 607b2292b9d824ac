//! Verifies all submissions of one package, starting with those that determine its time limit. A
//! semaphore limits concurrency.
//!
//! **Invariant**: sources are read only while a permit is held, and reports are dropped once their
//! result line is built, so that memory does not grow with the number of submissions.

use std::cell::RefCell;
use std::sync::Arc;
use std::time::Duration;

use actors::judge::measure::PROVISIONAL_TIME_LIMIT;
use actors::judge::{JudgingOptions, TranscriptMode};
use anyhow::Context;
use futures_util::stream::{FuturesUnordered, StreamExt};
use judging::expectations::{Expectation, ExpectationResult};
use judging::judgements::VerdictReport;
use judging::packages::{JurySubmission, MeasuredLimits, ProblemPackage, TimeLimit};
use judging::submissions::SourceFile;
use judging::verdicts::Verdict;
use tokio::sync::Semaphore;

use super::inputs::{self, Inputs};
use super::jury::{self, JurySubmissionLanguage, SkipReason};
use super::ledger::{CostTracker, millis};
use super::limits::{self, Margins, Measured};
use super::options::VerifyOptions;
use super::outcome::{Counts, Line, SKIPPED, Verified};
use crate::system::System;

/// State shared by the verifications of all packages.
pub struct VerifyContext<'a> {
    /// The system that judges the submissions.
    pub system: &'a System,
    /// Limits concurrent submissions to slightly more than the number of slots, so that no slot is
    /// idle.
    pub permits: Semaphore,
    /// The accumulated cost.
    pub ledger: CostTracker,
    /// The verification options.
    pub options: VerifyOptions,
}

/// The number of submissions in flight beyond the slots, so that the next one is compiled and ready
/// when a slot becomes free.
pub const EXTRA_IN_FLIGHT: usize = 2;

/// How much of a message for staff a warning quotes.
const REASON_BYTES: usize = 2000;

/// The verification of one package.
pub struct PackageVerifier<'a> {
    context: &'a VerifyContext<'a>,
    package: Arc<ProblemPackage>,
    shown: String,
    emit: &'a dyn Fn(Line),
    counts: RefCell<Counts>,
    margins: RefCell<Margins>,
    warnings: RefCell<Vec<String>>,
}

/// The outcome of one jury submission.
enum Done {
    Judged(Box<Judged>),
    Skipped(SkipReason),
    /// The submission's language was not selected.
    NotSelected,
}

/// A judged jury submission.
struct Judged {
    report: VerdictReport,
    language: JurySubmissionLanguage,
    kept: ExpectationResult,
}

impl<'a> PackageVerifier<'a> {
    /// Creates a verification. `package` must be in the system's library. `shown` is the problem id
    /// used in result lines.
    pub fn new(
        context: &'a VerifyContext<'a>,
        package: Arc<ProblemPackage>,
        shown: String,
        emit: &'a dyn Fn(Line),
    ) -> Self {
        Self {
            context,
            package,
            shown,
            emit,
            counts: RefCell::default(),
            margins: RefCell::default(),
            warnings: RefCell::default(),
        }
    }

    /// Verifies the selected submissions, then the inputs.
    ///
    /// # Errors
    /// Fails only if the system fails. Errors in a submission or the package are reported as result
    /// lines.
    pub async fn verify(self) -> anyhow::Result<Verified> {
        let mut rest: Vec<&JurySubmission> = self.package.submissions.iter().collect();
        if let (None, TimeLimit::Infer(inference)) = (self.limit(), &self.package.time_limit)
            && !self.package.kind.submit_answer
            && self.context.system.judging().is_some()
        {
            let (measured, others): (Vec<_>, Vec<_>) =
                rest.into_iter().partition(|jury| sets_limit(jury));
            rest = others;
            let judged = self.measure(&measured).await?;
            let slowest = judged
                .iter()
                .filter_map(|(jury, done)| slowest(jury, done))
                .max();
            if slowest.is_none() {
                self.warnings.borrow_mut().push(format!(
                    "no accepted submission could be measured; the time limit of {} s is a guess",
                    limits::FALLBACK.as_secs()
                ));
            }
            let limit = limits::infer_limit(*inference, slowest).unwrap_or(limits::FALLBACK);
            let remembered = self.context.system.problems.measured_limits();
            remembered
                .insert_and_save(&self.package, MeasuredLimits::for_all_languages(limit))
                .context("failed to store a time limit")?;
            for (jury, done) in judged {
                match within(done, limit).filter(|_| !must_be_slow(jury)) {
                    Some(done) => self.report_result(jury, done),
                    None => rest.push(jury),
                }
            }
        }
        let mut running: FuturesUnordered<_> = rest
            .into_iter()
            .filter(|jury| self.is_selected(jury))
            .map(|jury| self.one(jury))
            .collect();
        while let Some(done) = running.next().await {
            done?;
        }
        drop(running);
        let inputs = match self.context.options.skip_input_validators {
            true => Inputs::default(),
            false => inputs::validate(self.context.system, &self.package).await?,
        };
        Ok(self.finish(inputs))
    }

    fn finish(self, inputs: Inputs) -> Verified {
        let limit = self.limit();
        let mut margins = self.margins.into_inner();
        margins.time_limit_ms = limit.map(millis);
        margins.inferred = matches!(self.package.time_limit, TimeLimit::Infer(_));
        margins.sort_and_find_closest();
        let own = self.package.warnings.iter();
        let own = own.filter(|it| it.may_change_verdicts() || it.is_about_ineffective_setting());
        let mut warnings: Vec<String> = own.map(ToString::to_string).collect();
        warnings.extend(self.warnings.into_inner());
        warnings.extend(margins.warnings(&self.package));
        Verified {
            problem: self.shown,
            counts: self.counts.into_inner(),
            margins,
            inputs,
            warnings,
            report: None,
        }
    }

    fn limit(&self) -> Option<Duration> {
        self.context.system.problems.time_limit(&self.package)
    }

    fn is_selected(&self, jury: &JurySubmission) -> bool {
        self.context.options.includes_submission(&jury.name)
    }

    /// Judges the submissions that determine the time limit, under a long provisional limit.
    async fn measure<'j>(
        &self,
        measured: &[&'j JurySubmission],
    ) -> anyhow::Result<Vec<(&'j JurySubmission, Done)>> {
        let options = JudgingOptions {
            time_limit: Some(PROVISIONAL_TIME_LIMIT),
            is_jurys: true,
            all_testcases: self.context.options.all_testcases,
            transcripts: Some(TranscriptMode::Off),
            ..JudgingOptions::default()
        };
        let mut running: FuturesUnordered<_> = measured
            .iter()
            .map(|jury| async move { anyhow::Ok((*jury, self.judge(jury, options).await?)) })
            .collect();
        let mut judged = Vec::with_capacity(measured.len());
        while let Some(done) = running.next().await {
            judged.push(done?);
        }
        Ok(judged)
    }

    /// Judges one submission under the time limit and reports the result.
    async fn one(&self, jury: &JurySubmission) -> anyhow::Result<()> {
        let promised = jury
            .expectation
            .as_ref()
            .map(Expectation::acceptable_verdicts);
        let too_slow = promised.is_some_and(|verdicts| verdicts.contains(&Verdict::Tle));
        let options = JudgingOptions {
            is_jurys: true,
            // A submit-answer problem has no time limit for programs that print the answers.
            time_limit: self
                .package
                .kind
                .submit_answer
                .then_some(PROVISIONAL_TIME_LIMIT),
            all_testcases: self.context.options.all_testcases,
            stop_at: too_slow.then_some(limits::STRETCH),
            transcripts: Some(TranscriptMode::Off),
        };
        let done = self.judge(jury, options).await?;
        self.report_result(jury, done);
        Ok(())
    }

    async fn judge(&self, jury: &JurySubmission, options: JudgingOptions) -> anyhow::Result<Done> {
        let VerifyContext {
            system,
            permits,
            options: verify_options,
            ..
        } = self.context;
        let _permit = permits
            .acquire()
            .await
            .context("the verification was stopped")?;
        let files = match jury::read_jury_sources(&self.package, jury) {
            Ok(files) => files,
            Err(error) => {
                return Ok(Done::Skipped(SkipReason {
                    language: None,
                    reason: format!("it cannot be read: {error}"),
                }));
            }
        };
        let language = match jury::resolve_jury_language(system, &self.package, jury, &files) {
            Ok(language) => language,
            Err(skipped) => return Ok(Done::Skipped(skipped)),
        };
        if !verify_options.languages.is_empty() && !verify_options.languages.contains(&language.id)
        {
            return Ok(Done::NotSelected);
        }
        if let Some(reason) = jury::missing_for(system, &self.package) {
            return Ok(Done::Skipped(SkipReason {
                language: Some(language.id.clone()),
                reason,
            }));
        }
        self.run(jury, language, files, options).await
    }

    /// Judges a submission, and retries with another implementation of its language if the result
    /// is inconclusive.
    async fn run(
        &self,
        jury: &JurySubmission,
        language: JurySubmissionLanguage,
        files: Vec<SourceFile>,
        mut options: JudgingOptions,
    ) -> anyhow::Result<Done> {
        let system = self.context.system;
        let ledger = &self.context.ledger;
        let is_measuring = options.time_limit.is_some() && !self.package.kind.submit_answer;
        // Time limits are measured with the implementation that juries use. Otherwise that one is
        // tried second and decides the result, because implementations differ in speed and
        // recursion depth.
        let (mut language, mut other) = match jury::substitute_language(system, &language.id) {
            Some(faster) if options.time_limit.is_some() => (faster, Some(language)),
            other => (language, other),
        };
        // The first implementation's result, kept while the second one is tried.
        let mut broken = None;
        loop {
            let draft = jury::jury_submission_draft(&self.package, jury, &language, files.clone());
            ledger.record_submission_start();
            let report = jury::judge(system, draft, options).await?;
            ledger.record_verdict(&report);
            if report.verdict == Verdict::Je
                && let Some(skipped) = jury::disabled_reason(system, &language.id)
            {
                if let Some(other) = other.take() {
                    language = other;
                    continue;
                }
                return Ok(broken.unwrap_or(Done::Skipped(skipped)));
            }
            let kept = match &jury.expectation {
                None if report.verdict == Verdict::Je => {
                    let why = report.staff_message.as_ref().unwrap_or(&report.message);
                    ExpectationResult::No(format!("judging failed: {why}"))
                }
                None => ExpectationResult::Yes,
                Some(promised) if is_measuring => promised
                    .without_time_limit()
                    .check_report(&self.package, &report),
                Some(promised) => promised.check_report(&self.package, &report),
            };
            let is_broken = matches!(kept, ExpectationResult::No(_));
            if matches!(kept, ExpectationResult::Open(_)) && !options.all_testcases {
                options.all_testcases = true;
                continue;
            }
            let judged = |language| {
                Done::Judged(Box::new(Judged {
                    report,
                    language,
                    kept,
                }))
            };
            if is_broken && let Some(other) = other.take() {
                broken = Some(judged(std::mem::replace(&mut language, other)));
                continue;
            }
            return Ok(judged(language));
        }
    }

    /// Emits the result line of a submission and records its margin.
    fn report_result(&self, jury: &JurySubmission, done: Done) {
        if !self.is_selected(jury) {
            return;
        }
        let line = match done {
            Done::NotSelected => return,
            Done::Skipped(skipped) => self.skipped(jury, skipped),
            Done::Judged(judged) => {
                self.note_margin(jury, &judged);
                self.note_doubt(jury, &judged);
                self.judged(jury, *judged)
            }
        };
        self.counts.borrow_mut().add(&line);
        (self.emit)(line);
    }

    fn note_doubt(&self, jury: &JurySubmission, judged: &Judged) {
        let promised = jury.expectation.as_ref();
        let report = &judged.report;
        let score_warning =
            promised.and_then(|promised| promised.score_warning(&self.package, report));
        let mut warnings = self.warnings.borrow_mut();
        warnings
            .extend(score_warning.map(|score_warning| format!("{} {score_warning}", jury.name)));
        let Some(reason) = &report.staff_message else {
            return;
        };
        let quoted = sandboxes::excerpt::text_excerpt(reason.trim_end(), REASON_BYTES);
        if report.verdict != Verdict::Je {
            warnings.push(format!("{}: {quoted}", jury.name));
        } else if reason.contains('\n') && !warnings.contains(&quoted) {
            // The result line shows only the first line of the message. Warn once, because the same
            // package program fails for every submission.
            warnings.push(quoted);
        }
    }

    fn note_margin(&self, jury: &JurySubmission, judged: &Judged) {
        let Some(promised) = &jury.expectation else {
            return;
        };
        let promised = promised.acceptable_verdicts();
        let verdict = judged.report.verdict;
        // In a scoring problem, a submission that solves some groups is accepted even though it
        // fails others.
        let runs = judged.report.runs.iter();
        let telling = runs.filter(|run| verdict != Verdict::Ac || run.verdict == Verdict::Ac);
        let Some((slowest, limit)) = limits::closest(&self.package, &judged.report, telling) else {
            return;
        };
        let cpu = slowest.evidence.cpu;
        let stopped = slowest.evidence.stop.is_some();
        let measured = Measured::new(&jury.name, cpu, limit, stopped);
        let mut margins = self.margins.borrow_mut();
        match verdict {
            Verdict::Ac if promised == [Verdict::Ac] => margins.accepted.push(measured),
            // A submission that timed out while sleeping says nothing about the CPU margin.
            Verdict::Tle if promised.contains(&Verdict::Tle) && cpu > limit => {
                margins.too_slow.push(measured);
            }
            _ => {}
        }
    }

    fn judged(&self, jury: &JurySubmission, judged: Judged) -> Line {
        let Judged {
            report,
            language,
            kept,
        } = judged;
        let runs = &report.runs;
        let reason = match &kept {
            ExpectationResult::No(reason) | ExpectationResult::Open(reason) => reason.clone(),
            ExpectationResult::Yes => report
                .staff_message
                .as_ref()
                .unwrap_or(&report.message)
                .clone(),
        };
        Line {
            verdict: report.verdict.code(),
            score: report.score,
            ok: kept == ExpectationResult::Yes,
            slowest_cpu_ms: runs.iter().map(|run| run.evidence.cpu).max().map(millis),
            // Submitted answers have no time limit.
            time_limit_ms: (!report.time_limit.is_zero()).then(|| millis(report.time_limit)),
            reason: Some(reason),
            runs: runs.len(),
            cpu_ms: millis(runs.iter().map(|run| run.evidence.cpu).sum()),
            memory_bytes: runs
                .iter()
                .map(|run| run.evidence.memory_bytes)
                .max()
                .unwrap_or(0),
            ..self.line(jury, Some(language.id.clone()))
        }
    }

    fn skipped(&self, jury: &JurySubmission, skipped: SkipReason) -> Line {
        Line {
            reason: Some(skipped.reason),
            skipped: true,
            ..self.line(jury, skipped.language)
        }
    }

    /// Builds the result line of a submission that did not run.
    fn line(&self, jury: &JurySubmission, language: Option<String>) -> Line {
        let promised = jury
            .expectation
            .as_ref()
            .map(Expectation::acceptable_verdicts);
        let promised = promised.unwrap_or_default();
        Line {
            problem: self.shown.clone(),
            submission: jury.name.clone(),
            language,
            expected: promised.into_iter().map(Verdict::code).collect(),
            verdict: SKIPPED,
            score: None,
            ok: false,
            slowest_cpu_ms: None,
            time_limit_ms: None,
            reason: None,
            skipped: false,
            runs: 0,
            testcases: self.package.testcases.len(),
            cpu_ms: 0.0,
            memory_bytes: 0,
        }
    }
}

/// Whether a submission is used to infer the time limit.
fn sets_limit(jury: &JurySubmission) -> bool {
    let promised = jury.expectation.as_ref();
    promised.is_some_and(Expectation::sets_time_limit_lower_bound)
}

/// Whether a submission is expected to exceed the time limit, which can only be checked once the
/// limit is known.
fn must_be_slow(jury: &JurySubmission) -> bool {
    let promised = jury.expectation.as_ref();
    promised.is_some_and(Expectation::sets_time_limit_upper_bound)
}

/// Returns the slowest run that bounds the limit from below, divided by the language's time factor.
/// Submissions with an unexpected result are ignored.
fn slowest(jury: &JurySubmission, done: &Done) -> Option<Duration> {
    let (Done::Judged(judged), Some(promised)) = (done, &jury.expectation) else {
        return None;
    };
    if judged.kept != ExpectationResult::Yes {
        return None;
    }
    let runs = judged.report.runs.iter();
    let bounding = runs.filter(|run| promised.time_limit_bounds(&run.testcase).lower);
    let slowest = bounding.map(|run| run.evidence.cpu).max()?;
    Some(slowest.div_f64(judged.language.time_factor))
}

/// Converts a result under the provisional limit into one under `limit`. Returns `None` if a run
/// exceeded `limit`, so that the submission must be judged again.
fn within(done: Done, limit: Duration) -> Option<Done> {
    let Done::Judged(mut judged) = done else {
        return Some(done);
    };
    let limit = limit.mul_f64(judged.language.time_factor);
    let runs = judged.report.runs.iter();
    // A run with a longer wall-clock time might have been stopped under the real limit.
    let longer = runs.map(|run| run.evidence.cpu.max(run.evidence.wall));
    let longer = longer.max() > Some(limit);
    let late = judged.report.verdict == Verdict::Tle;
    judged.report.time_limit = limit;
    (!longer && !late).then_some(Done::Judged(judged))
}
