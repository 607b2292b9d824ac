//! The sequential model: what one server would answer.
//!
//! Every object is absent or has two fields. Each write uses a new number, so a value that is read
//! identifies its writes. Objects are independent, so the history of each is checked alone.

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    /// The fields are its name and its testcase.
    Problem,
    /// The fields are its name and the name of its team.
    Contest,
    /// An API key with a fixed token. Both fields are its name.
    Key,
    /// Both fields are 0.
    Submission,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Object {
    pub(super) kind: Kind,
    pub(super) name: String,
}

pub(super) type Fields = [usize; 2];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Request {
    Read,
    /// Authenticates with a key.
    Use,
    /// Submits a program that prints this answer.
    Submit(usize),
    /// Creates the object unless its name is taken.
    Create(usize),
    /// Creates or replaces a problem.
    Upload(usize),
    /// Sets one field to a number.
    Edit(usize, usize),
    /// The same, with the `If-Match` of a response that had these fields.
    EditIf(usize, usize, Fields),
    Delete,
    /// Revokes the key that had these fields, by its id.
    Revoke(Fields),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Done,
    Found(Fields),
    /// The submission was judged with this testcase.
    Judged(usize),
    Absent,
    /// The name is taken, or `If-Match` failed.
    Refused,
    /// A 503 or no response. A write may take effect at any later time, or never.
    Unknown,
}

impl Request {
    pub(super) fn is_write(self) -> bool {
        !matches!(self, Self::Read | Self::Use | Self::Submit(_))
    }

    /// Returns the correct outcome in a state, and the next state.
    pub(super) fn apply(self, state: Option<Fields>) -> (Outcome, Option<Fields>) {
        match (self, state) {
            (Self::Upload(new), _) | (Self::Create(new), None) => (Outcome::Done, Some([new; 2])),
            (_, None) => (Outcome::Absent, None),
            (Self::Read | Self::Use, Some(fields)) => (Outcome::Found(fields), state),
            (Self::Submit(_), Some([_, testcase])) => (Outcome::Judged(testcase), state),
            (Self::Create(_), _) => (Outcome::Refused, state),
            (Self::EditIf(.., seen), Some(fields)) if seen != fields => (Outcome::Refused, state),
            (Self::Edit(field, new) | Self::EditIf(field, new, _), Some(mut fields)) => {
                fields[field] = new;
                (Outcome::Done, Some(fields))
            }
            (Self::Revoke(seen), Some(fields)) if seen != fields => (Outcome::Absent, state),
            (Self::Delete | Self::Revoke(_), _) => (Outcome::Done, None),
        }
    }
}
