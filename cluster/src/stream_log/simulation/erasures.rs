//! Users who ask questions and are erased. The commits are modelled on those of the service layer,
//! which needs a whole server for them.

use judging::erasures::{ERASURES, Erasure};
use judging::ids::Timestamp;
use judging::records::{Aggregate, CLARIFICATION, RETENTION, RecordType};
use judging::submissions::Submission;
use serde_json::{Value, json};
use store::records::{Records, Transaction};
use supervision::clock::Clock;

use super::World;

const QUESTIONS: RecordType<Value, 1> = RecordType::new(CLARIFICATION, "final/{id}");
const FOLLOW_UPS: RecordType<Value, 1> = RecordType::new(RETENTION, "~erasing/{key}");

fn erasures() -> Aggregate {
    Aggregate::new("erasures", "")
}

fn questions() -> Aggregate {
    Aggregate::new("questions", "final")
}

/// Returns the questions that a user has asked up to a time, with their keys.
fn asked_by(records: &Records, user: &str, until: Timestamp) -> Vec<(String, Value)> {
    let mut all = records.all_with_prefix(&QUESTIONS.all()).unwrap();
    all.retain(|(_, question)| question["by"] == user && question["at"].as_i64() <= Some(until.0));
    all
}

fn erase_questions(records: &Records, tx: &mut Transaction, user: &str, until: Timestamp) {
    for (key, mut question) in asked_by(records, user, until) {
        question["by"] = "".into();
        question["text"] = "(This question was erased.)".into();
        tx.add_write_dependency(questions()).unwrap();
        tx.set(&QUESTIONS.key_from_stored(key), &question);
    }
}

impl World {
    pub(super) async fn ask(&self, at: usize, author: &Submission) {
        let records = &self.gateways[at].process().records;
        let now = self.clock.now();
        let question = json!({
            "at": now,
            "by": author.user,
            "text": "Is my name in this text?",
            "isQuestion": true,
            "isPublic": false,
        });
        let mut tx = records.begin([questions()]).await.unwrap();
        tx.add_read_dependency(erasures()).unwrap();
        tx.set(&QUESTIONS.key([&now.0]), &question);
        tx.commit().await.unwrap();
    }

    pub(super) async fn erase(&mut self, at: usize, author: Submission) {
        let records = &self.gateways[at].process().records;
        let now = self.clock.now();
        let key = Erasure::key(&author.tenant, &author.user);
        let always = Timestamp(i64::MIN)..Timestamp(i64::MAX);
        let earlier = records.store().erasure(&key).unwrap();
        let mut tx = records.begin([erasures()]).await.unwrap();
        tx.set(
            &ERASURES.key_from_stored(&key),
            &Erasure::covering_all_received(&always, now, earlier),
        );
        erase_questions(records, &mut tx, author.user.as_str(), now);
        tx.commit().await.unwrap();
        println!("erased {} at g{at}", author.user);
        self.ledger.erased.push((author, now));
    }

    /// Finishes the erasures that a handover has repeated.
    pub(super) async fn follow_up_erasures(&self, at: usize) {
        let records = &self.gateways[at].process().records;
        for (key, follow_up) in records.all_with_prefix(&FOLLOW_UPS.all()).unwrap() {
            let user = key.rsplit('/').next().unwrap();
            let until = Timestamp(follow_up["at"].as_i64().unwrap());
            let mut tx = records.begin([erasures()]).await.unwrap();
            erase_questions(records, &mut tx, user, until);
            tx.delete(&FOLLOW_UPS.key_from_stored(&key));
            tx.commit().await.unwrap();
        }
    }

    /// Checks gateways that are at rest.
    pub(super) fn check_erasures(&self) {
        let records = &self.gateways[0].process().records;
        for (author, at) in &self.ledger.erased {
            let user = author.user.as_str();
            assert!(records.store().is_erased(author).unwrap(), "{user} is back");
            assert_eq!(
                asked_by(records, user, *at),
                [],
                "the text of {user} is back"
            );
        }
    }
}
