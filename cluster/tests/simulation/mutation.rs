//! Rules broken on purpose: a harness that cannot fail proves nothing, so each of these must be caught.

/// One rule that somebody forgot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mutation {
    /// The judgehost acknowledges the job when it judged it, before the verdict is confirmed.
    AckBeforeConfirm,
    /// Tags of a lost channel are used on the next one.
    AckOnAnyChannel,
    /// A later verdict replaces the first.
    LastVerdictWins,
    /// A verdict about other content under the same id counts.
    AnyContentCounts,
    /// A judgehost answers a job of other content with the verdict it has for that id.
    OutboxIgnoresContent,
    /// A judgehost goes on after a failure of its own without a self-test.
    NoSelfTest,
    /// A judgehost ends what it cannot begin.
    UnableGivesUp,
    /// A judgehost acknowledges what it passes on before anybody has it.
    AckBeforePassed,
    /// What happened to a job is forgotten when it is passed on.
    HistoryForgotten,
    /// Nobody hands lost jobs out again.
    NoSweeper,
    /// Nobody turns dead jobs into verdicts, and nobody gives up.
    DeadLettersIgnored,
    /// The job queue dead-letters to the end instead of into quarantine.
    NoQuarantine,
    /// 202 on the confirm alone.
    AnswerBeforeEcho,
    /// 202 on the echo alone, though the job queue may have refused.
    AnswerBeforeConfirm,
    /// The echo counts before it is durable.
    EchoBeforeDurable,
    /// The replica takes whatever stream it finds for its own.
    NoAnchorCheck,
    /// The anchor names the fact and not the publish.
    AnchorNamesFact,
    /// A regressed stream is read again, but nobody fills it.
    NoRepair,
    /// That a repair is under way is forgotten with the process.
    RepairForgotten,
    /// A repair ends with its publishes, not when they came back.
    RepairEndsEarly,
    /// A watcher resumes from the number it names, whatever this gateway has under it.
    SinceIsBelieved,
    /// A fresh gateway behind the retention takes the rest of the stream for the whole.
    GapUnnoticed,
    /// A hole in a stream made anew is taken for the work of retention.
    GapIsBelieved,
    /// A write of a record that the stream shows again undoes later ones.
    RepeatedWriteCounts,
    /// A repair leaves records out.
    RecordsNotRepaired,
}

/// All of them.
pub(crate) const ALL: [Mutation; 25] = [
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
    Mutation::AnchorNamesFact,
    Mutation::NoRepair,
    Mutation::RepairForgotten,
    Mutation::RepairEndsEarly,
    Mutation::SinceIsBelieved,
    Mutation::GapUnnoticed,
    Mutation::GapIsBelieved,
    Mutation::RepeatedWriteCounts,
    Mutation::RecordsNotRepaired,
];
