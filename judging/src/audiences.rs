//! For whom a view of a submission is made.

/// Who looks at a submission; each sees all that the one before sees.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Audience {
    /// Whoever may watch its contest.
    Public,
    /// Who handed it in, or its team.
    Owner,
    /// Judges, services, admins and operators.
    Staff,
}

impl Audience {
    /// All of them, in order.
    pub const ALL: [Self; 3] = [Self::Public, Self::Owner, Self::Staff];
}
