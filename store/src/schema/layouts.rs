//! The on-disk record types. They are separate from the domain types, so that changing those cannot
//! change the layout by accident.
//!
//! Field order defines the layout. Read `codec.rs` before changing anything here.

use bincode::{Decode, Encode};
use judging::amendments::Amendment;
use judging::legacy_reports;
use judging::records::RecordSet;

use crate::schema::codec::{CodecError, Record, decode_payload};
use crate::schema::convert::verdict_from;

/// Text or file content, stored inline if it is small and as an artifact otherwise.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) enum Body {
    Inline(Vec<u8>),
    Artifact { hash: [u8; 32], bytes: u64 },
}

/// `submissions/<id>`: a submission. Written once.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct SubmissionRecord {
    pub(crate) seq: u64,
    pub(crate) problem: String,
    pub(crate) language: String,
    pub(crate) entry_point: Option<String>,
    pub(crate) files: Vec<(String, Body)>,
    pub(crate) tenant: String,
    pub(crate) user: String,
    pub(crate) contest: Option<String>,
    pub(crate) team: Option<String>,
    pub(crate) priority: u8,
    pub(crate) received_at: i64,
    pub(crate) idempotency_key: Option<String>,
    /// Hash of the fields that must match when the idempotency key is reused.
    pub(crate) content: [u8; 32],
}

/// `pending/<id><generation>`: a judgement that has started. Its verdict removes the row.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct PendingRecord {
    pub(crate) attempts: u32,
    pub(crate) priority: u8,
    pub(crate) tenant: String,
    pub(crate) user: String,
    pub(crate) seq: u64,
}

/// `owed/<seq of the first>`: the queued first judgements of one group commit, in log order. When
/// one starts, it moves to its own [`PendingRecord`].
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct QueuedRecord {
    pub(crate) entries: Vec<QueuedEntry>,
}

/// A queued judgement.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct QueuedEntry {
    pub(crate) submission: [u8; 16],
    pub(crate) priority: u8,
    pub(crate) tenant: String,
    pub(crate) user: String,
    pub(crate) seq: u64,
}

/// `arrivals/<list><seq of the newest>`: the submissions that one group commit added to a list, in
/// log order; see `arrivals.rs`.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct ArrivalsRecord {
    pub(crate) ids: Vec<[u8; 16]>,
}

/// `bundles/<id prefix>`: several submission rows with their ids; see `bundles.rs`.
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub(crate) struct BundleRecord {
    pub(crate) rows: Vec<([u8; 16], Vec<u8>)>,
}

/// The result of compilation.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct CompileRecord {
    pub(crate) success: bool,
    pub(crate) message: Body,
    pub(crate) cpu_nanos: u64,
    pub(crate) wall_nanos: u64,
    pub(crate) cached: bool,
}

/// Where a verdict came from.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct ProvenanceRecord {
    pub(crate) judgehost: String,
    pub(crate) backend: String,
    pub(crate) language_version: String,
    pub(crate) package: [u8; 32],
    pub(crate) validator: Option<[u8; 32]>,
    pub(crate) attempt: u32,
}

/// The pool that ran a judgement.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct PlaceRecord {
    pub(crate) pool: String,
    pub(crate) fallback: Option<String>,
    pub(crate) time_factor: f64,
}

/// `judgements/<id><generation>`: a verdict without its runs. The first one in log order is
/// written, once. Version 1 was only a [`JudgementBody`], and version 2 ended with `place`.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct JudgementRecord {
    pub(crate) body: JudgementBody,
    pub(crate) place: Option<PlaceRecord>,
    /// `None` in the upcast of a verdict that is no cancellation. Its message tells which run has
    /// decided, and an upcast has neither the runs nor a message in an artifact.
    pub(crate) decided_by: Option<DeciderRecord>,
}

/// What has decided a verdict.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) enum DeciderRecord {
    Judge,
    Run(u32),
    Cancellation(String),
    Jury,
}

/// The result of a judgement.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct JudgementBody {
    pub(crate) seq: u64,
    pub(crate) verdict: u8,
    pub(crate) score: Option<f64>,
    pub(crate) compile: Option<CompileRecord>,
    pub(crate) run_count: u32,
    pub(crate) longest_cpu_nanos: u64,
    pub(crate) peak_memory_bytes: u64,
    pub(crate) testcase_count: u32,
    pub(crate) time_limit_nanos: u64,
    pub(crate) memory_limit_bytes: u64,
    pub(crate) message: Body,
    pub(crate) staff_message: Option<Body>,
    pub(crate) provenance: Option<ProvenanceRecord>,
    pub(crate) started_at: i64,
    pub(crate) ended_at: i64,
}

/// How a program ended.
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
pub(crate) enum ExitRecord {
    Code(i32),
    Signal(i32),
}

/// The raw counters of one run.
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
pub(crate) struct EvidenceRecord {
    pub(crate) exit: ExitRecord,
    pub(crate) stop: u8,
    pub(crate) cpu_nanos: u64,
    pub(crate) wall_nanos: u64,
    pub(crate) memory_bytes: u64,
    pub(crate) oom_kills: u64,
    pub(crate) output_bytes: u64,
}

/// The result of one testcase.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct RunRecord {
    pub(crate) ordinal: u32,
    pub(crate) testcase: String,
    pub(crate) verdict: u8,
    pub(crate) message: Body,
    pub(crate) judge_message: Option<Body>,
    pub(crate) score: Option<f64>,
    pub(crate) evidence: EvidenceRecord,
}

/// The facts that only some runs have.
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
pub(crate) struct RunDetailsRecord {
    pub(crate) is_partial: bool,
    pub(crate) is_unchecked: bool,
    /// CPU time and wall time.
    pub(crate) first_measurement_nanos: Option<(u64, u64)>,
    pub(crate) withheld_nanos: Option<u64>,
}

/// `runs/<id><generation><ordinal>`: the result of one testcase with its attachments. Version 1 was
/// only a [`RunRecord`], and version 2 ended with `attachments`.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct RunEntry {
    pub(crate) run: RunRecord,
    pub(crate) attachments: Vec<(String, Body)>,
    /// `None` in an upcast. They are in the message and the attachments, which can be artifacts.
    pub(crate) details: Option<RunDetailsRecord>,
}

impl Record for JudgementRecord {
    const VERSION: u8 = 3;

    fn upcast(version: u8, payload: &[u8]) -> Result<Self, CodecError> {
        let (body, place) = match version {
            1 => (decode_payload(payload)?, None),
            2 => decode_payload(payload)?,
            other => return Err(CodecError::Version(other)),
        };
        Ok(Self {
            decided_by: legacy_cancellation(&body),
            body,
            place,
        })
    }
}

/// The messages of a cancellation are short enough to be inline.
fn legacy_cancellation(body: &JudgementBody) -> Option<DeciderRecord> {
    let (Body::Inline(message), Some(Body::Inline(staff))) = (&body.message, &body.staff_message)
    else {
        return None;
    };
    let user = legacy_reports::cancelled_by(
        verdict_from(body.verdict).ok()?,
        str::from_utf8(message).ok()?,
        str::from_utf8(staff).ok()?,
    )?;
    Some(DeciderRecord::Cancellation(user.to_owned()))
}

impl Record for RunEntry {
    const VERSION: u8 = 3;

    fn upcast(version: u8, payload: &[u8]) -> Result<Self, CodecError> {
        let (run, attachments) = match version {
            1 => (decode_payload(payload)?, Vec::new()),
            2 => decode_payload(payload)?,
            other => return Err(CodecError::Version(other)),
        };
        Ok(Self {
            run,
            attachments,
            details: None,
        })
    }
}

/// `events/<seq>`: one event, together with the acceptance and verdict events directly before it.
/// Version 1 was only an [`EventEntry`], and version 2 an [`AcceptedRow`].
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct EventRecord {
    pub(crate) entry: EventEntry,
    /// The events with the preceding sequence numbers, oldest first.
    pub(crate) before: Vec<GroupedEvent>,
}

/// An acceptance or verdict event stored in the row of a later event.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct GroupedEvent {
    /// Nil if the event was deleted.
    pub(crate) submission: [u8; 16],
    /// Milliseconds between this event and the row's main event.
    pub(crate) earlier: i64,
    /// The judgement's generation for a verdict, or `None` for an acceptance.
    pub(crate) generation: Option<u32>,
}

/// An event, together with the submissions accepted at the same time under the preceding sequence
/// numbers.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct AcceptedRow {
    pub(crate) entry: EventEntry,
    pub(crate) before: Vec<[u8; 16]>,
}

impl EventRecord {
    /// Iterates over the events of the row at `seq`, in order, with their sequence numbers.
    pub(crate) fn entries(self, seq: u64) -> impl Iterator<Item = (u64, EventEntry)> {
        let at = self.entry.at;
        let count = self.before.len() as u64;
        let before = self
            .before
            .into_iter()
            .map(move |grouped_event| EventEntry {
                at: at.saturating_sub(grouped_event.earlier),
                submission: grouped_event.submission,
                event: match grouped_event.generation {
                    Some(generation) => EventBody::Judged { generation },
                    None => EventBody::Accepted,
                },
            });
        (seq.saturating_sub(count)..).zip(before.chain(std::iter::once(self.entry)))
    }
}

impl Record for EventRecord {
    const VERSION: u8 = 3;

    fn upcast(version: u8, payload: &[u8]) -> Result<Self, CodecError> {
        let AcceptedRow { entry, before } = match version {
            1 => AcceptedRow {
                entry: decode_payload(payload)?,
                before: Vec::new(),
            },
            2 => decode_payload(payload)?,
            other => return Err(CodecError::Version(other)),
        };
        let accepted = |submission| GroupedEvent {
            submission,
            earlier: 0,
            generation: None,
        };
        let before = before.into_iter().map(accepted).collect();
        Ok(Self { entry, before })
    }
}

impl Record for AcceptedRow {
    const VERSION: u8 = 2;
}

/// One event. It refers to data in other tables instead of repeating it.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct EventEntry {
    pub(crate) at: i64,
    pub(crate) submission: [u8; 16],
    pub(crate) event: EventBody,
}

/// The type and data of an event.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) enum EventBody {
    Accepted,
    Started {
        generation: u32,
        judgehost: String,
        attempt: u32,
        testcase_count: u32,
    },
    Compiled {
        generation: u32,
        compile: CompileRecord,
    },
    /// Only read. The details are in the run's message.
    LegacyRun {
        generation: u32,
        run: RunRecord,
    },
    Judged {
        generation: u32,
    },
    Run {
        generation: u32,
        run: RunRecord,
        details: RunDetailsRecord,
    },
}

/// `idempotency/<tenant><key>`: the submission that an idempotency key refers to.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct IdempotencyRecord {
    pub(crate) submission: [u8; 16],
    pub(crate) content: [u8; 32],
    pub(crate) seq: u64,
}

/// `meta/applied`: the newest sequence number, written in the same transaction as its events.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct AppliedRecord {
    pub(crate) seq: u64,
}

macro_rules! version_1 {
    ($($record:ty),*) => { $(impl Record for $record { const VERSION: u8 = 1; })* };
}

version_1!(
    SubmissionRecord,
    PendingRecord,
    JudgementBody,
    RunRecord,
    EventEntry,
    QueuedRecord,
    ArrivalsRecord,
    BundleRecord,
    IdempotencyRecord,
    AppliedRecord
);

pub(crate) fn entry_bodies(entry: &EventEntry) -> Vec<&Body> {
    match &entry.event {
        EventBody::Compiled { compile, .. } => compile_bodies(compile).collect(),
        EventBody::Run { run, .. } | EventBody::LegacyRun { run, .. } => run_bodies(run).collect(),
        EventBody::Accepted | EventBody::Started { .. } | EventBody::Judged { .. } => Vec::new(),
    }
}

pub(crate) fn run_entry_bodies(entry: &RunEntry) -> impl Iterator<Item = &Body> {
    let attached = entry.attachments.iter().map(|(_, body)| body);
    run_bodies(&entry.run).chain(attached)
}

pub(crate) fn compile_bodies(record: &CompileRecord) -> impl Iterator<Item = &Body> {
    std::iter::once(&record.message)
}

pub(crate) fn run_bodies(record: &RunRecord) -> impl Iterator<Item = &Body> {
    std::iter::once(&record.message).chain(&record.judge_message)
}

pub(crate) fn judgement_bodies(record: &JudgementRecord) -> impl Iterator<Item = &Body> {
    let record = &record.body;
    let compile = record.compile.iter().flat_map(compile_bodies);
    compile
        .chain(std::iter::once(&record.message))
        .chain(&record.staff_message)
}

/// Creates the pending record of a judgement with no attempts yet.
pub(crate) fn begun(entry: QueuedEntry) -> PendingRecord {
    PendingRecord {
        attempts: 0,
        priority: entry.priority,
        tenant: entry.tenant,
        user: entry.user,
        seq: entry.seq,
    }
}

/// `records/<kind><key>`.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct RecordRow {
    pub(crate) kind: String,
    pub(crate) key: String,
    pub(crate) value: String,
    pub(crate) revision: u64,
}

impl Record for RecordRow {
    const VERSION: u8 = 1;
}

impl From<RecordRow> for RecordSet {
    fn from(row: RecordRow) -> Self {
        Self {
            kind: row.kind,
            key: row.key,
            value: row.value,
            revision: row.revision,
        }
    }
}

impl From<RecordSet> for RecordRow {
    fn from(set: RecordSet) -> Self {
        Self {
            kind: set.kind,
            key: set.key,
            value: set.value,
            revision: set.revision,
        }
    }
}

/// Adds a record to the digest of all records. Adding it again removes it.
pub(crate) fn add_to_digest(digest: &mut [u8; 32], record: &RecordSet) {
    for (all, one) in digest.iter_mut().zip(record.hash().0) {
        *all ^= one;
    }
}

/// `amendments/<id><generation>`: the amendment that begins a generation.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct AmendmentRecord {
    pub(crate) seq: u64,
    /// An [`Amendment`] as JSON.
    pub(crate) json: Vec<u8>,
}

impl Record for AmendmentRecord {
    const VERSION: u8 = 1;
}

impl AmendmentRecord {
    pub(crate) fn amendment(&self) -> Result<Amendment, CodecError> {
        serde_json::from_slice(&self.json).map_err(CodecError::Amendment)
    }
}

/// `results/<contest><id>`: what a scoreboard needs of a deleted submission. It names no user.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct ResultRecord {
    pub(crate) team: String,
    pub(crate) problem: String,
    pub(crate) received_at: i64,
    pub(crate) generation: u32,
    pub(crate) verdict: u8,
    pub(crate) score: Option<f64>,
    pub(crate) max_score: Option<f64>,
    pub(crate) subtasks: Vec<(String, f64)>,
    pub(crate) is_overridden: bool,
    pub(crate) scheme: Option<u64>,
    pub(crate) earned: Vec<(String, f64)>,
    pub(crate) is_max_derived: bool,
}

impl Record for ResultRecord {
    const VERSION: u8 = 3;

    /// Version 2 ends with `earned`. Version 1 ends with `subtasks`. A last one without a name
    /// marks an override, and the one before it can have `scheme` and `earned` as a JSON array in
    /// its name.
    fn upcast(version: u8, payload: &[u8]) -> Result<Self, CodecError> {
        if version == 2 {
            let is_max_derived = [u8::from(false)];
            return decode_payload(&[payload, &is_max_derived].concat());
        }
        if version != 1 {
            return Err(CodecError::Version(version));
        }
        let (team, problem, received_at, generation, verdict, score, max_score, subtasks) =
            decode_payload(payload)?;
        let mut subtasks: Vec<(String, f64)> = subtasks;
        let is_overridden = subtasks.pop_if(|(name, _)| name.is_empty()).is_some();
        let (scheme, earned) = subtasks
            .pop_if(|(name, _)| name.starts_with('['))
            .and_then(|(json, _)| serde_json::from_str(&json).ok())
            .unwrap_or_default();
        Ok(Self {
            team,
            problem,
            received_at,
            generation,
            verdict,
            score,
            max_score,
            subtasks,
            is_overridden,
            scheme,
            earned,
            is_max_derived: false,
        })
    }
}
