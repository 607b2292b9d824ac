//! Deliberate bugs. The simulation must catch each of them, which shows that it can fail.

/// One deliberately broken rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mutation {
    /// The judgehost acknowledges a job before its verdict is confirmed.
    AckBeforeConfirm,
    /// Tags of a lost channel are used on the next one.
    AckOnAnyChannel,
    /// A later verdict replaces the first.
    LastVerdictWins,
    /// A verdict about other content under the same id counts.
    AnyContentCounts,
    /// A judgehost reuses a stored verdict for a job with the same id but different content.
    OutboxIgnoresContent,
    /// A judgehost continues after its own failure without a self-test.
    NoSelfTest,
    /// A judgehost fails a job that it cannot start.
    UnableGivesUp,
    /// A judgehost acknowledges a job that it passes on before the broker has confirmed it.
    AckBeforePassed,
    /// A job's history is lost when it is passed on.
    HistoryForgotten,
    /// Lost jobs are not requeued.
    NoSweeper,
    /// Dead letters get no verdict, and the sweeper never gives up.
    DeadLettersIgnored,
    /// Job queues dead-letter directly to the dead-letter queue instead of to quarantine.
    NoQuarantine,
    /// 202 on the confirm alone.
    AnswerBeforeEcho,
    /// 202 on the echo alone, though the job queue may have refused.
    AnswerBeforeConfirm,
    /// The echo counts before it is durable.
    EchoBeforeDurable,
    /// The replica assumes that any stream is the one that it knows.
    NoAnchorCheck,
    /// A handover leaves events out.
    EventsNotHandedOver,
    /// A restart forgets that a handover is in progress.
    HandoverForgotten,
    /// A handover ends after publishing, without waiting to read the events back.
    HandoverUnverified,
    /// A watcher resumes from its sequence number, even if this gateway numbers events differently.
    SinceIsBelieved,
    /// A new gateway treats a stream that retention has truncated as complete.
    GapUnnoticed,

    /// A record write that reappears in the stream undoes later writes.
    RepeatedWriteCounts,
    /// A handover leaves records out.
    RecordsNotHandedOver,
    /// An amendment that is published twice counts twice.
    AmendmentsRepeat,
}

/// All mutations.
#[cfg_attr(
    not(feature = "system-tests"),
    expect(dead_code, reason = "for `sensitivity`")
)]
pub(crate) const ALL: [Mutation; 24] = [
    Mutation::AckBeforeConfirm,
    Mutation::AckOnAnyChannel,
    Mutation::LastVerdictWins,
    Mutation::AnyContentCounts,
    Mutation::OutboxIgnoresContent,
    Mutation::NoSelfTest,
    Mutation::UnableGivesUp,
    Mutation::AckBeforePassed,
    Mutation::HistoryForgotten,
    Mutation::NoSweeper,
    Mutation::DeadLettersIgnored,
    Mutation::NoQuarantine,
    Mutation::AnswerBeforeEcho,
    Mutation::AnswerBeforeConfirm,
    Mutation::EchoBeforeDurable,
    Mutation::NoAnchorCheck,
    Mutation::EventsNotHandedOver,
    Mutation::HandoverForgotten,
    Mutation::HandoverUnverified,
    Mutation::SinceIsBelieved,
    Mutation::GapUnnoticed,
    Mutation::RepeatedWriteCounts,
    Mutation::RecordsNotHandedOver,
    Mutation::AmendmentsRepeat,
];
