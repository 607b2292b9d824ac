//! Hands over submissions, verdicts and amendments.

use std::collections::BTreeMap;

use judging::amendments::Amendment;
use judging::ids::{JudgementId, SubmissionId};
use store::{Head, Store, StoreError};

use super::{Detached, IN_FLIGHT, Parcel, Pass, blocking};
use crate::messages::{Amendments, Envelope, JobNote, Judged, StreamMessage};

/// The number of amendments in one message, which keeps it below the broker's limit.
const MAX_AMENDMENTS: usize = 10_000;

/// What the history lacks of some submissions.
#[derive(Default)]
struct Missing {
    /// Those that it lacks, or whose verdict it lacks.
    submissions: Vec<SubmissionId>,
    amendments: Vec<Amendment>,
    conflicts: Vec<String>,
    /// The sequence number of the last submission that was compared.
    last: Option<u64>,
}

impl Pass<'_> {
    pub(super) async fn submissions(&mut self) -> Result<(), Detached> {
        let (mut next, mut amendments) = (Some(0), BTreeMap::<String, Vec<Amendment>>::new());
        while let Some(after) = next {
            let new = self.new.clone();
            let missing = blocking(self.old, move |old| {
                let mut missing = Missing::default();
                old.heads_after(after)?
                    .iter()
                    .try_for_each(|it| missing.compare(it, old, &new))?;
                Ok(missing)
            })
            .await?;
            next = missing.last;
            missing
                .conflicts
                .into_iter()
                .for_each(|it| self.kept.add(it));
            for amendment in missing.amendments {
                amendments
                    .entry(amendment.id.clone())
                    .or_default()
                    .push(amendment);
            }
            for ids in missing.submissions.chunks(IN_FLIGHT) {
                self.send_submissions(ids).await?;
            }
        }
        // They follow all verdicts, and those of one rejudging take effect together.
        let mut amendments = Vec::from_iter(amendments.into_values());
        amendments.sort_by_key(|it| it[0].at);
        for all in amendments {
            for together in all.chunks(MAX_AMENDMENTS) {
                self.send_amendments(together.to_vec()).await?;
            }
        }
        Ok(())
    }

    async fn send_submissions(&mut self, ids: &[SubmissionId]) -> Result<(), Detached> {
        let mut parcels = Vec::new();
        for &id in ids {
            let loaded = match self.may_send {
                true => blocking(self.old, move |old| load(old, id)).await,
                false => Ok(None),
            };
            match loaded {
                Ok(Some(parcel)) => parcels.push(parcel),
                Ok(None) => self.kept.add(format!("submission {id}, or its verdict")),
                Err(error) if error.is_of_a_record() => {
                    self.kept.add(format!("submission {id}: {error}"))
                }
                Err(error) => return Err(error.into()),
            }
        }
        self.send(parcels).await
    }

    async fn send_amendments(&mut self, amendments: Vec<Amendment>) -> Result<(), Detached> {
        if self.may_send {
            let at = amendments[0].at;
            return self
                .send(vec![(
                    vec![StreamMessage::Amended(Amendments {
                        amendments,
                        restored: true,
                    })],
                    at,
                )])
                .await;
        }
        for Amendment {
            id,
            action,
            submission,
            ..
        } in amendments
        {
            self.kept
                .add(format!("{} {id} of submission {submission}", action.name()));
        }
        Ok(())
    }
}

impl Missing {
    fn compare(&mut self, own: &Head, old: &Store, new: &Store) -> Result<(), StoreError> {
        let (submission, id) = (&own.submission, own.submission.id);
        self.last = Some(own.seq);
        let current = new.head(id)?;
        let is_gone = match current {
            Some(_) => {
                new.is_erased(&submission.tenant, &submission.user, submission.received_at)?
            }
            None => new.has_purged(submission)?,
        };
        if is_gone {
            return Ok(());
        }
        if let Some((one, other)) = Envelope::stored(old, id)?.zip(Envelope::stored(new, id)?)
            && !one.repeats(&other)
        {
            self.conflicts.push(format!(
                "submission {id}: the cluster has other content with this id"
            ));
            return Ok(());
        }
        let result = |store: &Store| {
            let summary = store.summary_at(JudgementId::first(id))?;
            Ok::<_, StoreError>(summary.map(|it| (it.verdict, it.score)))
        };
        match (result(old)?, result(new)?) {
            (Some(shown), Some(counts)) if shown != counts => self.conflicts.push(format!(
                "submission {id}: its result was {shown:?}, and is {counts:?}"
            )),
            (verdict, None) if verdict.is_some() || current.is_none() => self.submissions.push(id),
            _ => {}
        }
        let (mut amendments, known) = (old.amendments(id)?, new.amendments(id)?);
        amendments.retain(|it| known.iter().all(|other| other.id != it.id));
        self.amendments.append(&mut amendments);
        Ok(())
    }
}

/// Builds the messages of a submission. A verdict brings its submission along. Blocks.
fn load(old: &Store, id: SubmissionId) -> Result<Option<Parcel>, StoreError> {
    let Some(submission) = old.submission(id)? else {
        return Ok(None);
    };
    let received_at = submission.received_at;
    let (mut of, large) = Envelope::pack(submission);
    if let Some(note) = old.note(id)?.and_then(|it| JobNote::read(&it)) {
        (of.reply, of.traceparent) = (note.reply, note.traceparent);
    }
    of.restored = true;
    let (at, last) = match old.judgement(JudgementId::first(id))? {
        Some(report) => (
            report.ended_at,
            StreamMessage::Judged(Box::new(Judged { report, of })),
        ),
        None => {
            of.deferred = old.must_wait(of.head());
            (received_at, StreamMessage::Accepted(Box::new(of)))
        }
    };
    let files = large.into_iter().map(StreamMessage::Artifact);
    Ok(Some((files.chain([last]).collect(), at)))
}
