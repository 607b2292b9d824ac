//! Defines when two requests are for the same submission.
//!
//! **Invariant**: [`SubmissionContent::of`] names every field of a submission, so a new field does
//! not compile until it is either compared or left out on purpose.

use serde::Serialize;

use crate::ids::ContentHash;
use crate::metadata::Metadata;
use crate::submissions::{Extras, Priority, SourceFile, Submission};
use crate::webhooks::Webhook;

/// What the sender of a submission has chosen, apart from its files.
#[derive(Serialize)]
pub struct SubmissionContent<'a> {
    problem: &'a str,
    language: &'a str,
    dialect: Option<&'a str>,
    entry_point: Option<&'a str>,
    tenant: &'a str,
    user: &'a str,
    contest: Option<&'a str>,
    team: Option<&'a str>,
    priority: Priority,
    webhook: Option<Webhook>,
    samples_only: bool,
    args: Option<&'a str>,
    metadata: Option<Vec<u8>>,
}

impl<'a> SubmissionContent<'a> {
    /// Selects the fields that a repeated request must repeat.
    #[must_use]
    pub fn of(submission: &'a Submission) -> Self {
        let Submission {
            problem,
            language,
            entry_point,
            tenant,
            user,
            contest,
            team,
            priority,
            extras,
            // Files are passed separately, because often only their hashes are at hand.
            files: _,
            // These identify the request.
            id: _,
            received_at: _,
            idempotency_key: _,
        } = submission;
        let Extras {
            webhook,
            dialect,
            samples_only,
            args,
            metadata,
            // This follows from the files, and from whether the client waits.
            snippet: _,
            // The server sets these, and may set them differently for a retry.
            by_team: _,
            leaves_slot: _,
            is_unfetchable: _,
            fork_server: _,
            accepted_with: _,
            incarnations: _,
            rerun_with: _,
            original: _,
            charge: _,
            request: _,
        } = extras;
        Self {
            problem: problem.as_str(),
            language: language.as_str(),
            dialect: dialect.as_deref(),
            entry_point: entry_point.as_deref(),
            tenant: tenant.as_str(),
            user: user.as_str(),
            contest: contest.as_ref().map(|it| it.as_str()),
            team: team.as_ref().map(|it| it.as_str()),
            priority: *priority,
            // A secret is encrypted differently each time.
            webhook: webhook.as_deref().map(|it| Webhook {
                sealed: None,
                ..it.clone()
            }),
            samples_only: *samples_only,
            args: args.as_deref(),
            metadata: metadata.as_ref().map(Metadata::to_json),
        }
    }

    /// Hashes all fields, and the names and hashes of the files. Two submissions are the same if
    /// their fingerprints are. A fingerprint is never stored, so fields can be added.
    #[must_use]
    pub fn fingerprint<'f>(
        &self,
        files: impl Iterator<Item = (&'f str, ContentHash)>,
    ) -> ContentHash {
        let mut parts = Parts::default();
        parts.add(serde_json::to_vec(self).expect("it has no map"));
        parts.add_files(files);
        parts.finish()
    }

    /// Returns the hash that is stored with an idempotency key. Repeated requests are compared
    /// with stored hashes, so its format is fixed.
    #[must_use]
    pub fn idempotency_hash(&self, files: &[SourceFile]) -> ContentHash {
        let mut parts = Parts::default();
        parts.add_names(&[Some(self.problem), Some(self.language), self.entry_point]);
        parts.add_names(&[Some(self.user), self.contest, self.team]);
        parts.add([self.priority as u8]);
        for file in files {
            parts.add(&file.name);
            parts.add(&file.content);
        }
        parts.add_if_present(self.webhook.as_ref().map(|it| &it.url));
        parts.add_if_present(self.samples_only.then_some("samples only"));
        parts.add_if_present(self.metadata.as_ref());
        parts.add_if_present(self.args);
        parts.finish()
    }

    /// Returns the hash that ties a verdict to its job in a cluster. Outboxes store it, and members
    /// of all versions must ignore the same verdicts, so its format is fixed.
    #[must_use]
    pub fn job_hash<'f>(&self, files: impl Iterator<Item = (&'f str, ContentHash)>) -> ContentHash {
        let mut parts = Parts::default();
        parts.add_names(&[Some(self.problem), Some(self.language), self.entry_point]);
        parts.add_names(&[Some(self.tenant), Some(self.user), self.contest, self.team]);
        parts.add_files(files);
        parts.add_if_present(self.samples_only.then_some("samples only"));
        parts.add_if_present(self.args);
        parts.finish()
    }
}

impl Submission {
    /// Returns its [`SubmissionContent::fingerprint`].
    #[must_use]
    pub fn fingerprint(&self) -> ContentHash {
        let files = self.files.iter();
        SubmissionContent::of(self)
            .fingerprint(files.map(|it| (&*it.name, ContentHash::of(&it.content))))
    }
}

/// Hashes parts with their lengths.
#[derive(Default)]
struct Parts(blake3::Hasher);

impl Parts {
    fn add(&mut self, part: impl AsRef<[u8]>) {
        let part = part.as_ref();
        self.0
            .update(&(part.len() as u64).to_le_bytes())
            .update(part);
    }

    fn add_if_present(&mut self, part: Option<impl AsRef<[u8]>>) {
        if let Some(part) = part {
            self.add(part);
        }
    }

    fn add_names(&mut self, names: &[Option<&str>]) {
        // A missing name differs from an empty one.
        names.iter().for_each(|it| self.add(it.unwrap_or("\0")));
    }

    fn add_files<'f>(&mut self, files: impl Iterator<Item = (&'f str, ContentHash)>) {
        for (name, hash) in files {
            self.add(name);
            self.add(hash.0);
        }
    }

    fn finish(&self) -> ContentHash {
        ContentHash(*self.0.finalize().as_bytes())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn with(field: &str, value: Value) -> Submission {
        let mut json = json!({"id": "00000000-0000-0000-0000-000000000001", "problem": "p",
            "language": "cpp", "files": [{"name": "a", "content": "x"}], "tenant": "t",
            "user": "u", "priority": "normal", "receivedAt": 1});
        json[field] = value;
        serde_json::from_value(json).unwrap()
    }

    #[test]
    fn fingerprint_covers_only_fields_that_the_sender_chose() {
        let plain = with("extras", json!({})).fingerprint();
        for (field, value, is_same) in [
            ("receivedAt", json!(2), true),
            (
                "extras",
                json!({"fork_server": true, "request": {"id": "r"}}),
                true,
            ),
            ("extras", json!({"dialect": "c++17"}), false),
            ("extras", json!({"metadata": {"row": 1}}), false),
            ("extras", json!({"samples_only": true}), false),
            ("priority", json!("low"), false),
            ("entryPoint", json!(""), false),
            ("files", json!([{"name": "a", "content": "y"}]), false),
        ] {
            assert_eq!(
                with(field, value.clone()).fingerprint() == plain,
                is_same,
                "{value}"
            );
        }
    }

    #[test]
    fn released_hashes_keep_their_format() {
        let framed = |part: &[u8]| [&(part.len() as u64).to_le_bytes(), part].concat();
        let parts =
            |text: &str| Vec::from_iter(text.split('|').flat_map(|it| framed(it.as_bytes())));
        let extras =
            json!({"dialect": "c++17", "samples_only": true, "metadata": {}, "args": "[]"});
        let one = with("extras", extras);
        let file = ContentHash::of(b"x");
        let stored = parts("p|cpp|\0|u|\0|\0|\x01|a|x|samples only|{}|[]");
        assert_eq!(
            SubmissionContent::of(&one).idempotency_hash(&one.files),
            ContentHash::of(&stored)
        );
        let job = [
            parts("p|cpp|\0|t|u|\0|\0|a"),
            framed(&file.0),
            parts("samples only|[]"),
        ];
        assert_eq!(
            SubmissionContent::of(&one).job_hash([("a", file)].into_iter()),
            ContentHash::of(&job.concat())
        );
    }
}
