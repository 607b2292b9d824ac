//! The audiences for which a view of a submission is built.

/// The viewer of a submission. Each variant sees everything that the previous one sees.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Audience {
    /// Anyone who may view the submission's contest.
    Public,
    /// The user or team that submitted it.
    Owner,
    /// Judges, services, admins and operators.
    Staff,
    /// Staff who may also see the secrets of the submission's problem.
    Jury,
}

impl Audience {
    /// All audiences, from the least to the most privileged.
    pub const ALL: [Self; 4] = [Self::Public, Self::Owner, Self::Staff, Self::Jury];
}
