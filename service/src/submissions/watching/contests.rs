//! Encodes the frames about contests. Each is authorised again, because an edit can make a contest
//! private or delete it.

use actors::scoreboard::{ScoreboardTable, View};
use actors::sessions::{ContestNotice, Frame, Topic};
use bytestring::ByteString;
use judging::ids::ContestId;
use serde_json::{Value, json};

use super::Subscriptions;
use crate::Refusal;
use crate::contests::views::ContestChanged;
use crate::submissions::views::feed;

impl Subscriptions {
    pub(super) fn board_messages(
        &mut self,
        frame: &Frame,
        table: &ScoreboardTable,
    ) -> Vec<ByteString> {
        let id = &table.contest.id;
        match self.service.board_for(&self.caller, id, table.view) {
            Ok(_) => {}
            Err(Refusal::NoContest) => return self.leave_contest(id),
            Err(refusal) => {
                let subscription = json!({"contestId": id, "view": table.view});
                return self.leave(
                    &[Topic::Board(id.clone(), table.view)],
                    &refusal,
                    &subscription,
                );
            }
        }
        let feed = self.boards.get_mut(&(id.clone(), table.view));
        feed.map(|feed| feed.messages(frame, table))
            .unwrap_or_default()
    }

    pub(super) fn contest_messages(
        &mut self,
        id: &ContestId,
        notice: &ContestNotice,
    ) -> Vec<ByteString> {
        let Ok(contest) = self.service.watched(&self.caller, id, View::Public) else {
            return self.leave_contest(id);
        };

        let mut parts = match notice {
            ContestNotice::Edited => vec!["contest"],
            ContestNotice::Teams { ids, is_public } => {
                let own = self
                    .caller
                    .rights
                    .team_for(self.caller.account.as_deref(), &contest);
                let is_own = self.caller.is_of(&contest.tenant)
                    && own.is_some_and(|team| ids.contains(&team));
                let is_shown =
                    *is_public && self.caller.sees_scoreboard(&contest, self.service.now());
                Vec::from_iter(
                    (self.caller.is_staff_of(&contest) || is_own || is_shown).then_some("contest"),
                )
            }
            ContestNotice::Problem(problem) => {
                let shown = self.service.listed_package(&self.caller, &contest, problem);
                let is_listed = self.caller.sees_problems(&contest, self.service.now());
                Vec::from_iter(shown.filter(|_| is_listed).map(|_| "problems"))
            }
            ContestNotice::Balloons => vec!["balloons"],
            ContestNotice::Everything => vec!["contest", "clarifications", "balloons"],
            ContestNotice::Clarification(which) => {
                match self
                    .service
                    .clarification_for(&self.caller, &contest, which)
                {
                    Some(Some(view)) => {
                        return vec![
                            feed::serialize_feed_message(
                                "clarification",
                                0,
                                self.service.now(),
                                view,
                            )
                            .into(),
                        ];
                    }
                    Some(None) => Vec::new(),
                    None => vec!["clarifications"],
                }
            }
        };
        parts.retain(|part| {
            self.caller.delivers_balloons(&contest, self.service.now()) || *part != "balloons"
        });
        if parts.is_empty() {
            return Vec::new();
        }
        let contest_id = id.as_str();
        let payload = ContestChanged { contest_id, parts };
        vec![feed::serialize_feed_message("contest_changed", 0, self.service.now(), payload).into()]
    }

    /// Ends all subscriptions to a contest that the caller can no longer see.
    fn leave_contest(&mut self, id: &ContestId) -> Vec<ByteString> {
        let topics = [
            Topic::Contest(id.clone()),
            Topic::Submissions(id.clone()),
            Topic::Board(id.clone(), View::Public),
            Topic::Board(id.clone(), View::Jury),
        ];
        self.leave(&topics, &Refusal::NoContest, &json!({"contestId": id}))
    }

    fn leave(&mut self, topics: &[Topic], why: &Refusal, subscription: &Value) -> Vec<ByteString> {
        let before = self.session.topics().len();
        for topic in topics {
            self.unsubscribe(topic);
        }
        if self.session.topics().len() == before {
            return Vec::new();
        }
        let error = json!({
            "code": why.code(),
            "message": why.to_string(),
            "subscription": subscription,
        });
        vec![feed::serialize_feed_message("error", 0, self.service.now(), error).into()]
    }
}
