//! Converts between domain types and stored records. Content goes through [`PutBody`], which stores
//! large values as artifacts.

use std::time::Duration;

use judging::content::SubmissionContent;
use judging::evidence::{Evidence, Exit, Stop};
use judging::ids::{ContentHash, JudgementId, Timestamp};
use judging::judgements::{
    Attachment, Cancellation, CompileReport, Decider, Measurement, Provenance, RunDetails,
    RunReport, VerdictReport,
};
use judging::legacy_reports;
use judging::submissions::{Extras, Priority, SourceFile, Submission};
use judging::verdicts::Verdict;

use crate::StoreError;
use crate::schema::codec::CodecError;
use crate::schema::layouts::{
    Body, CompileRecord, DeciderRecord, EvidenceRecord, ExitRecord, JudgementBody, JudgementRecord,
    PlaceRecord, ProvenanceRecord, RunDetailsRecord, RunEntry, RunRecord, SubmissionRecord,
};

/// Stores content, either inline or as an artifact.
pub(crate) trait PutBody {
    fn put(&mut self, bytes: &[u8]) -> Body;
}

/// Loads stored content.
pub(crate) trait GetBody {
    fn get(&self, body: &Body) -> Result<Vec<u8>, StoreError>;

    fn text(&self, body: &Body) -> Result<String, StoreError> {
        Ok(String::from_utf8_lossy(&self.get(body)?).into_owned())
    }
}

fn nanos(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX)
}

pub(crate) const VERDICTS: [Verdict; 8] = [
    Verdict::Ac,
    Verdict::Wa,
    Verdict::Tle,
    Verdict::Mle,
    Verdict::Ole,
    Verdict::Rte,
    Verdict::Ce,
    Verdict::Je,
];
const PRIORITIES: [Priority; 3] = [Priority::Low, Priority::Normal, Priority::High];
const STOPS: [Option<Stop>; 5] = [
    None,
    Some(Stop::CpuLimit),
    Some(Stop::WallLimit),
    Some(Stop::Idle),
    Some(Stop::OutputLimit),
];

fn to_code<T: PartialEq>(table: &[T], value: &T) -> u8 {
    let position = table.iter().position(|entry| entry == value);
    position
        .and_then(|position| u8::try_from(position).ok())
        .expect("the table names every value: its test says so")
}

fn from_code<T: Copy>(table: &[T], field: &'static str, code: u8) -> Result<T, CodecError> {
    table
        .get(usize::from(code))
        .copied()
        .ok_or(CodecError::Field {
            field,
            value: code.into(),
        })
}

pub(crate) fn verdict_code(verdict: Verdict) -> u8 {
    to_code(&VERDICTS, &verdict)
}

pub(crate) fn verdict_from(code: u8) -> Result<Verdict, CodecError> {
    from_code(&VERDICTS, "verdict", code)
}

pub(crate) fn priority_code(priority: Priority) -> u8 {
    to_code(&PRIORITIES, &priority)
}

pub(crate) fn priority_from(code: u8) -> Result<Priority, CodecError> {
    from_code(&PRIORITIES, "priority", code)
}

pub(crate) fn submission_to(
    submission: &Submission,
    seq: u64,
    bodies: &mut impl PutBody,
) -> SubmissionRecord {
    let files = submission
        .files
        .iter()
        .map(|file| (file.name.clone(), bodies.put(&file.content)));
    SubmissionRecord {
        seq,
        problem: submission.problem.0.clone(),
        language: submission.language.0.clone(),
        entry_point: submission.entry_point.clone(),
        files: files.chain(extras_to(&submission.extras)).collect(),
        tenant: submission.tenant.0.clone(),
        user: submission.user.0.clone(),
        contest: submission.contest.as_ref().map(|contest| contest.0.clone()),
        team: submission.team.as_ref().map(|team| team.0.clone()),
        priority: priority_code(submission.priority),
        received_at: submission.received_at.0,
        idempotency_key: submission.idempotency_key.clone(),
        content: if submission.idempotency_key.is_some() {
            SubmissionContent::of(submission)
                .idempotency_hash(&submission.files)
                .0
        } else {
            [0; 32]
        },
    }
}

/// Stores extras as JSON in a final, unnamed file. This keeps the row layout unchanged, so a
/// gateway that does not know extras can still import a snapshot.
fn extras_to(extras: &Extras) -> Option<(String, Body)> {
    let json = || serde_json::to_vec(extras).expect("their keys are strings");
    (!extras.is_empty()).then(|| (String::new(), Body::Inline(json())))
}

fn extras_from(record: &mut SubmissionRecord) -> Result<Extras, CodecError> {
    let Some((_, Body::Inline(json))) = record.files.pop_if(|(name, _)| name.is_empty()) else {
        return Ok(Extras::default());
    };
    serde_json::from_slice(&json).map_err(CodecError::Extras)
}

/// Returns the extras of a record, or none if they cannot be read.
pub(crate) fn extras_of(record: &SubmissionRecord) -> Extras {
    match record.files.last() {
        Some((name, Body::Inline(json))) if name.is_empty() => {
            serde_json::from_slice(json).unwrap_or_default()
        }
        _ => Extras::default(),
    }
}

/// Converts a record to a submission. File contents are only loaded if `bodies` is given.
pub(crate) fn submission_from(
    id: judging::ids::SubmissionId,
    mut record: SubmissionRecord,
    bodies: Option<&impl GetBody>,
) -> Result<Submission, StoreError> {
    let extras = extras_from(&mut record)?;
    let file = |(name, body): (String, Body)| -> Result<SourceFile, StoreError> {
        let content = bodies.map_or(Ok(Vec::new()), |bodies| bodies.get(&body))?;
        Ok(SourceFile { name, content })
    };
    Ok(Submission {
        id,
        problem: record.problem.as_str().into(),
        language: record.language.as_str().into(),
        entry_point: record.entry_point,
        files: record
            .files
            .into_iter()
            .map(file)
            .collect::<Result<_, _>>()?,
        tenant: record.tenant.as_str().into(),
        user: record.user.as_str().into(),
        contest: record.contest.as_deref().map(Into::into),
        team: record.team.as_deref().map(Into::into),
        priority: priority_from(record.priority)?,
        received_at: Timestamp(record.received_at),
        idempotency_key: record.idempotency_key,
        extras,
    })
}

pub(crate) fn compile_to(compile: &CompileReport, bodies: &mut impl PutBody) -> CompileRecord {
    CompileRecord {
        success: compile.success,
        message: bodies.put(compile.message.as_bytes()),
        cpu_nanos: nanos(compile.cpu),
        wall_nanos: nanos(compile.wall),
        cached: compile.cached,
    }
}

pub(crate) fn compile_from(
    record: &CompileRecord,
    bodies: &impl GetBody,
) -> Result<CompileReport, StoreError> {
    Ok(CompileReport {
        success: record.success,
        message: bodies.text(&record.message)?,
        cpu: Duration::from_nanos(record.cpu_nanos),
        wall: Duration::from_nanos(record.wall_nanos),
        cached: record.cached,
    })
}

pub(crate) fn run_to(run: &RunReport, bodies: &mut impl PutBody) -> RunRecord {
    let evidence = &run.evidence;
    RunRecord {
        ordinal: run.ordinal,
        testcase: run.testcase.clone(),
        verdict: to_code(&VERDICTS, &run.verdict),
        message: bodies.put(run.message.as_bytes()),
        judge_message: run
            .judge_message
            .as_ref()
            .map(|text| bodies.put(text.as_bytes())),
        score: run.score,
        evidence: EvidenceRecord {
            exit: match evidence.exit {
                Exit::Code(code) => ExitRecord::Code(code),
                Exit::Signal(signal) => ExitRecord::Signal(signal),
            },
            stop: to_code(&STOPS, &evidence.stop),
            cpu_nanos: nanos(evidence.cpu),
            wall_nanos: nanos(evidence.wall),
            memory_bytes: evidence.memory_bytes,
            oom_kills: evidence.oom_kills,
            output_bytes: evidence.output_bytes,
        },
    }
}

pub(crate) fn details_to(details: RunDetails) -> RunDetailsRecord {
    let first = details.first_measurement;
    RunDetailsRecord {
        is_partial: details.is_partial,
        is_unchecked: details.is_unchecked,
        first_measurement_nanos: first.map(|first| (nanos(first.cpu), nanos(first.wall))),
        withheld_nanos: details.withheld.map(nanos),
    }
}

fn details_from(record: RunDetailsRecord) -> RunDetails {
    let measurement = |(cpu, wall)| Measurement {
        cpu: Duration::from_nanos(cpu),
        wall: Duration::from_nanos(wall),
    };
    RunDetails {
        is_partial: record.is_partial,
        is_unchecked: record.is_unchecked,
        first_measurement: record.first_measurement_nanos.map(measurement),
        withheld: record.withheld_nanos.map(Duration::from_nanos),
    }
}

pub(crate) fn run_from(
    record: RunRecord,
    details: Option<RunDetailsRecord>,
    attachments: Vec<Attachment>,
    bodies: &impl GetBody,
) -> Result<RunReport, StoreError> {
    let evidence = record.evidence;
    let mut run = RunReport {
        ordinal: record.ordinal,
        testcase: record.testcase,
        verdict: verdict_from(record.verdict)?,
        message: bodies.text(&record.message)?,
        judge_message: record
            .judge_message
            .map(|body| bodies.text(&body))
            .transpose()?,
        score: record.score,
        evidence: Evidence {
            exit: match evidence.exit {
                ExitRecord::Code(code) => Exit::Code(code),
                ExitRecord::Signal(signal) => Exit::Signal(signal),
            },
            stop: from_code(&STOPS, "stop", evidence.stop)?,
            cpu: Duration::from_nanos(evidence.cpu_nanos),
            wall: Duration::from_nanos(evidence.wall_nanos),
            memory_bytes: evidence.memory_bytes,
            oom_kills: evidence.oom_kills,
            output_bytes: evidence.output_bytes,
        },
        details: RunDetails::default(),
        attachments,
    };
    run.details = details.map_or_else(|| legacy_reports::run_details(&run), details_from);
    Ok(run)
}

/// Converts a run including its attachments, which are stored with verdicts but not with progress
/// events.
pub(crate) fn run_entry_to(run: &RunReport, bodies: &mut impl PutBody) -> RunEntry {
    let attached = run.attachments.iter();
    RunEntry {
        run: run_to(run, bodies),
        attachments: attached
            .map(|attachment| (attachment.name.clone(), bodies.put(&attachment.content)))
            .collect(),
        details: Some(details_to(run.details)),
    }
}

pub(crate) fn run_entry_from(
    entry: RunEntry,
    bodies: &impl GetBody,
) -> Result<RunReport, StoreError> {
    let attached = |(name, body): (String, Body)| -> Result<Attachment, StoreError> {
        let content = bodies.get(&body)?;
        Ok(Attachment { name, content })
    };
    let attachments = entry.attachments.into_iter().map(attached);
    let attachments = attachments.collect::<Result<_, _>>()?;
    run_from(entry.run, entry.details, attachments, bodies)
}

pub(crate) fn judgement_to(
    report: &VerdictReport,
    seq: u64,
    bodies: &mut impl PutBody,
) -> JudgementRecord {
    let body = JudgementBody {
        seq,
        verdict: to_code(&VERDICTS, &report.verdict),
        score: report.score,
        compile: report
            .compile
            .as_ref()
            .map(|compile| compile_to(compile, bodies)),
        run_count: u32::try_from(report.runs.len()).unwrap_or(u32::MAX),
        longest_cpu_nanos: report
            .runs
            .iter()
            .map(|run| nanos(run.evidence.cpu))
            .max()
            .unwrap_or(0),
        peak_memory_bytes: report
            .runs
            .iter()
            .map(|run| run.evidence.memory_bytes)
            .max()
            .unwrap_or(0),
        testcase_count: report.testcase_count,
        time_limit_nanos: nanos(report.time_limit),
        memory_limit_bytes: report.memory_limit_bytes,
        message: bodies.put(report.message.as_bytes()),
        staff_message: report
            .staff_message
            .as_ref()
            .map(|text| bodies.put(text.as_bytes())),
        provenance: report
            .provenance
            .as_ref()
            .map(|provenance| ProvenanceRecord {
                judgehost: provenance.judgehost.clone(),
                backend: provenance.backend.clone(),
                language_version: provenance.language_version.clone(),
                package: provenance.package.0,
                validator: provenance.validator.map(|hash| hash.0),
                attempt: provenance.attempt,
            }),
        started_at: report.started_at.0,
        ended_at: report.ended_at.0,
    };
    let place = report.provenance.as_ref().map(|provenance| PlaceRecord {
        pool: provenance.pool.clone(),
        fallback: provenance.fallback.clone(),
        time_factor: provenance.time_factor,
    });
    let decided_by = Some(match &report.decided_by {
        Decider::Judge => DeciderRecord::Judge,
        Decider::Run(ordinal) => DeciderRecord::Run(*ordinal),
        Decider::Cancellation(user) => DeciderRecord::Cancellation(user.0.clone()),
        Decider::Jury => DeciderRecord::Jury,
    });
    JudgementRecord {
        body,
        place,
        decided_by,
    }
}

/// Returns the cancellation of a judgement, if it was cancelled.
pub(crate) fn cancellation(record: &JudgementRecord) -> Option<Cancellation> {
    let Some(DeciderRecord::Cancellation(user)) = &record.decided_by else {
        return None;
    };
    Some(Cancellation {
        by: user.as_str().into(),
        at: Timestamp(record.body.ended_at),
    })
}

/// Builds the verdict report from a record and its runs.
pub(crate) fn judgement_from(
    judgement: JudgementId,
    record: JudgementRecord,
    runs: Vec<RunReport>,
    bodies: &impl GetBody,
) -> Result<VerdictReport, StoreError> {
    let JudgementRecord {
        body: record,
        place,
        decided_by,
    } = record;
    // Verdicts stored by versions without multiple pools have no pool record.
    let place = place.unwrap_or_else(|| PlaceRecord {
        pool: String::new(),
        fallback: None,
        time_factor: 1.0,
    });
    let mut report = VerdictReport {
        judgement,
        verdict: verdict_from(record.verdict)?,
        decided_by: Decider::Judge,
        score: record.score,
        compile: record
            .compile
            .as_ref()
            .map(|compile| compile_from(compile, bodies))
            .transpose()?,
        runs,
        testcase_count: record.testcase_count,
        time_limit: Duration::from_nanos(record.time_limit_nanos),
        memory_limit_bytes: record.memory_limit_bytes,
        message: bodies.text(&record.message)?,
        staff_message: record
            .staff_message
            .map(|body| bodies.text(&body))
            .transpose()?,
        provenance: record.provenance.map(|provenance| Provenance {
            judgehost: provenance.judgehost,
            pool: place.pool,
            backend: provenance.backend,
            fallback: place.fallback,
            time_factor: place.time_factor,
            language_version: provenance.language_version,
            package: ContentHash(provenance.package),
            validator: provenance.validator.map(ContentHash),
            attempt: provenance.attempt,
        }),
        started_at: Timestamp(record.started_at),
        ended_at: Timestamp(record.ended_at),
    };
    report.decided_by = match decided_by {
        Some(DeciderRecord::Judge) => Decider::Judge,
        Some(DeciderRecord::Run(ordinal)) => Decider::Run(ordinal),
        Some(DeciderRecord::Cancellation(user)) => Decider::Cancellation(user.as_str().into()),
        Some(DeciderRecord::Jury) => Decider::Jury,
        None => legacy_reports::decider(&report),
    };
    Ok(report)
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn every_value_has_a_code_of_its_own() {
        for (code, verdict) in VERDICTS.iter().enumerate() {
            assert_eq!(usize::from(to_code(&VERDICTS, verdict)), code);
        }
        assert_matches!(
            verdict_from(8),
            Err(CodecError::Field {
                field: "verdict",
                value: 8
            })
        );
        // A match without a wildcard: a new verdict does not compile until it has a code.
        let known = |verdict: Verdict| match verdict {
            Verdict::Ac | Verdict::Wa | Verdict::Tle | Verdict::Mle => true,
            Verdict::Ole | Verdict::Rte | Verdict::Ce | Verdict::Je => true,
        };
        assert!(VERDICTS.into_iter().all(known));
        assert_eq!(PRIORITIES.map(priority_code), [0, 1, 2]);
    }
}
