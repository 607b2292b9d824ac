//! The records that belong to a contest. `contests::records` has those of the contest itself.

use contests::logos::Logo;
use judging::records::{BALLOON, CLARIFICATION, LOGO, RecordType, TRY};

use super::balloons::Delivery;
use super::clarifications::Message;
use super::tries::Reservation;

/// The logos that teams refer to.
pub(super) const LOGOS: RecordType<Logo, 2> = RecordType::new(LOGO, "{contest}/{hash}");
/// Questions and announcements. A listing of them includes the answers.
pub(super) const MESSAGES: RecordType<Message, 2> =
    RecordType::new(CLARIFICATION, "{contest}/{id}");
/// The answer to each question.
pub(super) const ANSWERS: RecordType<Message, 2> =
    RecordType::new(CLARIFICATION, "{contest}/{id}/answer");
/// Exists once a balloon has been delivered.
pub(super) const DELIVERED_BALLOONS: RecordType<Delivery, 3> =
    RecordType::new(BALLOON, "{contest}/{team}/{problem}");
/// The tries of a team whose submissions may not be stored yet.
pub(super) const RESERVED_TRIES: RecordType<Vec<Reservation>, 2> =
    RecordType::new(TRY, "{contest}/{team}");
