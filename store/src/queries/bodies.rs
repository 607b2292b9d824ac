//! Loads the content that rows refer to, with or without the parts in the object store.

use std::collections::{BTreeSet, HashMap};

use judging::amendments::CurrentJudgement;
use judging::content::SubmissionContent;
use judging::ids::{ContentHash, JudgementId, SubmissionId};
use judging::judgements::VerdictReport;
use judging::outputs::{JURY_PREFIX, OutputCompleteness};
use judging::submissions::Submission;

use crate::artifacts::Artifacts;
use crate::database::tables::Table;
use crate::database::{Database, read};
use crate::queries::generations;
use crate::schema::codec::decode;
use crate::schema::convert::{GetBody, judgement_from, run_entry_from, submission_from};
use crate::schema::keys;
use crate::schema::layouts::{Body, JudgementRecord, RunEntry, SubmissionRecord, run_entry_bodies};
use crate::{Store, StoreError};

/// Which evicted outputs a read downloads. The others appear as expired.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutputDownloadScope {
    /// None, so the read never waits for the object store.
    Nothing,
    /// All except those that only the jury's evidence shows.
    WithoutEvidence,
    /// All.
    Everything,
}

impl OutputDownloadScope {
    fn includes(self, output: &str) -> bool {
        match self {
            Self::Nothing => false,
            Self::WithoutEvidence => !output.starts_with(JURY_PREFIX),
            Self::Everything => true,
        }
    }
}

impl Body {
    /// Returns the hash unless the content is inline.
    pub(crate) fn artifact(&self) -> Option<ContentHash> {
        match self {
            Self::Inline(_) => None,
            Self::Artifact { hash, .. } => Some(ContentHash(*hash)),
        }
    }
}

/// Reads only from the disk. Evicted content is empty.
pub(crate) struct OnDisk<'a>(pub(crate) &'a Artifacts);

impl GetBody for OnDisk<'_> {
    fn get(&self, body: &Body) -> Result<Vec<u8>, StoreError> {
        match body.artifact() {
            Some(hash) => Ok(self.0.read_unless_evicted(&hash)?.unwrap_or_default()),
            None => self.0.get(body),
        }
    }
}

/// Reads any content, after downloading the evicted parts of some rows concurrently.
pub(crate) struct Prefetched<'a> {
    artifacts: &'a Artifacts,
    downloaded: HashMap<ContentHash, Vec<u8>>,
}

impl<'a> Prefetched<'a> {
    pub(crate) fn new<'b>(
        artifacts: &'a Artifacts,
        bodies: impl Iterator<Item = &'b Body>,
    ) -> Result<Self, StoreError> {
        let evicted = bodies
            .filter_map(Body::artifact)
            .filter(|hash| artifacts.is_evicted(hash));
        let hashes = Vec::from_iter(BTreeSet::from_iter(evicted));
        let mut downloaded = HashMap::new();
        artifacts.read_each(&hashes, |hash, content| {
            downloaded.insert(*hash, content?);
            Ok(())
        })?;
        Ok(Self {
            artifacts,
            downloaded,
        })
    }
}

impl GetBody for Prefetched<'_> {
    fn get(&self, body: &Body) -> Result<Vec<u8>, StoreError> {
        match body.artifact().and_then(|hash| self.downloaded.get(&hash)) {
            Some(content) => Ok(content.clone()),
            None => self.artifacts.get(body),
        }
    }
}

/// The rows of a verdict. They are read first, so that no download holds the database's lock.
pub(crate) struct ReportRows {
    id: JudgementId,
    record: JudgementRecord,
    runs: Vec<RunEntry>,
}

impl ReportRows {
    pub(crate) fn read(
        database: &Database,
        id: JudgementId,
        newest: u64,
    ) -> Result<Option<Self>, StoreError> {
        let key = keys::judgement(id);
        let record = read::<JudgementRecord>(database, Table::Judgements, &key)?;
        let Some(record) = record.filter(|record| record.body.seq <= newest) else {
            return Ok(None);
        };
        let mut runs = Vec::new();
        for row in database.prefix(Table::Runs, &key) {
            runs.push(decode(&row?.1)?);
        }
        Ok(Some(Self { id, record, runs }))
    }

    pub(crate) fn load(
        mut self,
        artifacts: &Artifacts,
        fetch: OutputDownloadScope,
    ) -> Result<VerdictReport, StoreError> {
        for (name, body) in self.runs.iter_mut().flat_map(|run| &mut run.attachments) {
            if let Some(((_, output), hash)) =
                OutputCompleteness::parse_attachment_name(name).zip(body.artifact())
                && !fetch.includes(output)
            {
                let content = artifacts.read_unless_evicted(&hash)?;
                if content.is_none() {
                    *name = OutputCompleteness::Expired.attachment_name(output);
                }
                *body = Body::Inline(content.unwrap_or_default());
            }
        }
        if fetch == OutputDownloadScope::Nothing {
            return self.convert(&OnDisk(artifacts));
        }
        let bodies = Prefetched::new(artifacts, self.runs.iter().flat_map(run_entry_bodies))?;
        self.convert(&bodies)
    }

    fn convert(self, bodies: &impl GetBody) -> Result<VerdictReport, StoreError> {
        let runs = self.runs.into_iter().map(|run| run_entry_from(run, bodies));
        judgement_from(
            self.id,
            self.record,
            runs.collect::<Result<_, _>>()?,
            bodies,
        )
    }
}

impl Store {
    /// Like [`Store::judgement`], with only some of the evicted outputs.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn judgement_with_outputs(
        &self,
        id: JudgementId,
        fetch: OutputDownloadScope,
    ) -> Result<Option<VerdictReport>, StoreError> {
        let newest = self.shared.last_seq();
        let found = self
            .shared
            .with(|db| generations::generation(db, id, newest))?;
        found.map_or(Ok(None), |current| {
            self.report_with_outputs(&current, fetch)
        })
    }

    /// Like [`Store::verdict_report_of`], with only some of the evicted outputs.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn report_with_outputs(
        &self,
        current: &CurrentJudgement,
        fetch: OutputDownloadScope,
    ) -> Result<Option<VerdictReport>, StoreError> {
        let newest = self.shared.last_seq();
        let measured = self.unless_deleted(current.judgement.submission, || {
            let rows = self
                .shared
                .with(|db| ReportRows::read(db, current.measured, newest))?;
            let report = rows.map(|rows| rows.load(&self.shared.artifacts, fetch));
            report.transpose()
        })?;
        Ok(measured.map(|report| current.apply_to_report(report)))
    }

    /// Returns a submission with empty files, and the hash of each file. It reads no artifact.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn submission_with_file_hashes(
        &self,
        id: SubmissionId,
    ) -> Result<Option<(Submission, Vec<ContentHash>)>, StoreError> {
        let shared = &self.shared;
        let key = keys::submission(id);
        let record = shared.with(|db| read::<SubmissionRecord>(db, Table::Submissions, &key))?;
        let Some(record) = record.filter(|record| record.seq <= shared.last_seq()) else {
            return Ok(None);
        };
        let mut hashes = Vec::from_iter(record.files.iter().map(|(_, body)| match body {
            Body::Inline(content) => ContentHash::of(content),
            Body::Artifact { hash, .. } => ContentHash(*hash),
        }));
        let submission = submission_from(id, record, None::<&Artifacts>)?;
        // The extras are stored as a last file.
        hashes.truncate(submission.files.len());
        Ok(Some((submission, hashes)))
    }

    /// Returns a submission without the contents of its files, and its
    /// [`SubmissionContent::fingerprint`].
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn submission_with_fingerprint(
        &self,
        id: SubmissionId,
    ) -> Result<Option<(Submission, ContentHash)>, StoreError> {
        Ok(self.submission_with_file_hashes(id)?.map(|(head, hashes)| {
            let names = head.files.iter().map(|file| file.name.as_str());
            let fingerprint = SubmissionContent::of(&head).fingerprint(names.zip(hashes));
            (head, fingerprint)
        }))
    }

    /// Runs a read that may download, without blocking the caller's thread on the network.
    ///
    /// # Errors
    /// Those of `read`.
    pub async fn read_with_downloads<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Self) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, StoreError> {
        if !self.has_object_store() {
            return read(self);
        }
        let store = self.clone();
        let result = supervision::blocking(move || read(&store)).await;
        result.unwrap_or(Err(StoreError::NotOpen))
    }
}
