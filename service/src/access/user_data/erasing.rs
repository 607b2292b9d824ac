//! Decides to erase a user's data. The janitor then deletes the submissions, and `finishing.rs`
//! the rest.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use cluster::stream_log::StreamLog;
use judging::erasures::{ERASURES, Erasure};
use judging::ids::{TenantId, Timestamp};
use judging::records::{ACCOUNT, Aggregate, RETENTION, RecordType};
use serde::{Deserialize, Serialize};
use store::records::Transaction;
use store::{ERASED_TEXT_DEADLINE_MS, Store, StoreError};
use tokio::time::Instant;
use utoipa::ToSchema;

use super::notices::ErasedData;
use super::{Owner, Person, TenantQuery};
use crate::access::Access;
use crate::access::accounts::Account;
use crate::access::aggregates::{credentials, erasures};
use crate::commands::retrying;
use crate::operations::audit;
use crate::operations::audit::Subject;
use crate::views::times;
use crate::{Caller, Refusal, Scope, Service};

/// How long a request waits for the deletions.
const WAIT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The longest time from the decision to erase an account to its commit.
pub(super) const COMMIT_TIME: Duration = Duration::from_secs(10);

/// The erasures that lack their second commit, by the keys of their records.
pub(super) const FOLLOW_UPS: RecordType<FollowUp, 1> = RecordType::new(RETENTION, "~erasing/{key}");

/// What the second commit of an erasure needs to know.
#[derive(Serialize, Deserialize)]
pub(super) struct FollowUp {
    pub(super) at: Timestamp,
    /// The id of the account.
    account: Option<String>,
    unnamed: Range<Timestamp>,
    #[serde(default)]
    data: ErasedData,
}

/// How far an erasure reaches.
#[derive(Clone, Copy)]
pub(super) enum Extent {
    /// It covers every submission that was accepted before its commit.
    UntilCommit,
    /// It covers no submission that an earlier numbered erasure has spared.
    UntilTime,
}

/// Has the questions and stored responses that a repeated erasure covers deleted in the background.
pub(in crate::access) fn schedule_follow_up(tx: &mut Transaction, key: &str, at: Timestamp) {
    let follow_up = FollowUp {
        at,
        account: None,
        unnamed: at..at,
        data: ErasedData::default(),
    };
    tx.set(&FOLLOW_UPS.key([&key]), &follow_up);
}

/// What an erasure covers.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ErasureView {
    pub tenant: String,
    pub user: String,
    /// Whether the user had an account.
    pub account: bool,
    /// The number of submissions and runs, including those that are held for a jury.
    pub submissions: usize,
    /// The number of attempts in their progress whose submissions retention had deleted.
    pub attempts_without_source: u64,
    /// The number of questions to a jury.
    pub questions: usize,
    pub workspaces: usize,
    /// The number of contests whose scoreboard has lost the user's name.
    #[serde(default)]
    #[schema(required = true)]
    pub scoreboards: usize,
    /// The places in contests where a name stays, as sentences: teams of several people, and
    /// contest files. It has at most 100.
    #[serde(default)]
    #[schema(required = true)]
    pub stays_in: Vec<String>,
    /// Whether this server and the live judgehosts have deleted everything. If not, they continue.
    pub finished: bool,
    /// Whether the user was erased before.
    pub erased_before: bool,
    /// The time by which the erased text has also left the unused space of the database's files,
    /// and the stream of a cluster.
    pub leaves_files_by: String,
}

/// What the store has of a user, apart from their account and questions.
struct StoredData {
    submissions: usize,
    attempts_without_source: u64,
    was_erased: bool,
    /// Whether the name has had an account, or the jury has copies under it.
    has_other_traces: bool,
    for_notices: ErasedData,
}

impl StoredData {
    /// Blocks.
    fn of(person: &Person, store: &Store) -> Result<Self, StoreError> {
        let Person { owner, user } = person;
        let own = TenantId::named(&owner.name);
        let mut attempts_without_source = 0;
        let tenants = person.tenants(store)?;
        for tenant in &tenants {
            for (_, tally) in store.deleted_attempt_tallies(tenant, user)? {
                if owner.owns(tenant, Timestamp(tally.last_at)) {
                    attempts_without_source += tally.attempts;
                }
            }
        }
        let account = store.record(ACCOUNT, &Account::key_of(&owner.name, user.as_str()))?;
        let receipt_times = person.receipt_times(store)?;
        Ok(Self {
            submissions: receipt_times.len(),
            for_notices: ErasedData {
                last_received_at: receipt_times.into_iter().max(),
                is_partly_adopted: person.has_adopted_data(store)?,
            },
            attempts_without_source,
            was_erased: store.erasure(&Erasure::key(&own, user))?.is_some(),
            has_other_traces: account.is_some() || tenants.contains(&own.for_reruns()),
        })
    }

    /// An earlier erasure counts, so that the request can be repeated.
    fn knows_user(&self) -> bool {
        let has_data = self.submissions > 0 || self.attempts_without_source > 0;
        has_data || self.was_erased || self.has_other_traces
    }
}

impl Service {
    /// Erases what a user has created until now. Scoreboards keep the results of their team.
    ///
    /// A name that the tenant does not know is refused, because it is likely a typo or the user of
    /// another tenant.
    pub async fn erase_user(
        &self,
        caller: &Caller,
        user: &str,
        query: &TenantQuery,
    ) -> Result<ErasureView, Refusal> {
        let person = self.person(caller, Scope::Admin, user, query)?;
        let tenant = &person.owner.name;
        let counted = person.clone();
        self.access().wait_for_cluster_changes().await?;
        let stored = self
            .blocking(move |store| StoredData::of(&counted, store))
            .await?;
        let workspaces = self.workspaces_of(&person).len();
        let records = &self.users.records;
        let key = Erasure::key(&TenantId::named(tenant), &person.user);
        let (keys, account, questions, teams) = retrying(|| async {
            let all = [Aggregate::accounts_of(tenant), credentials(), erasures()];
            let mut tx = records.begin(all).await?;
            audit::add(&mut tx, caller, Subject::Tenant(tenant), "user.erase", user);
            let follow_up = FollowUp {
                at: self.now(),
                account: self.access().account_id(tenant, user)?,
                unnamed: person.owner.unnamed.clone(),
                data: stored.for_notices,
            };
            tx.set(&FOLLOW_UPS.key([&key]), &follow_up);
            let keys = self.write_erasures(&mut tx, &person, follow_up.at, Extent::UntilCommit)?;
            let account = self.access().erase_account(&mut tx, caller, tenant, user)?;
            let (mut tx, teams) = self
                .erase_blocking(tx, (tenant, user), |access, tx, person| {
                    access.erase_teams_of(tx, person, Timestamp(i64::MAX))
                })
                .await?;
            let questions = self
                .erase_questions(&mut tx, tenant, user, Timestamp(i64::MAX))
                .await?;
            if !stored.knows_user()
                && account.is_none()
                && questions + workspaces + teams.contests == 0
            {
                return Err(Refusal::NoUser {
                    tenant: tenant.clone(),
                    user: user.to_owned(),
                });
            }
            tx.commit().await?;
            Ok((keys, account, questions, teams))
        })
        .await?;
        // Requests of the account may have passed authentication before its removal.
        let extent = match account {
            Some(_) => Extent::UntilCommit,
            None => Extent::UntilTime,
        };
        retrying(|| self.follow_up_erasure(&key, extent)).await?;
        let finished = self.await_erasures(&keys).await?;
        Ok(ErasureView {
            tenant: tenant.clone(),
            user: user.to_owned(),
            account: account.is_some(),
            submissions: stored.submissions,
            attempts_without_source: stored.attempts_without_source,
            questions,
            workspaces,
            scoreboards: teams.contests,
            stays_in: teams.stays_in,
            finished,
            erased_before: stored.was_erased,
            leaves_files_by: times::iso(self.erased_text_deadline()),
        })
    }

    /// Returns when text that is erased now has left the files of the store and of the stream.
    fn erased_text_deadline(&self) -> Timestamp {
        let stream = self.users.stream.as_ref();
        let in_stream = stream.map_or(Duration::ZERO, StreamLog::retention_deadline);
        let now = self.now();
        now.plus_millis(ERASED_TEXT_DEADLINE_MS)
            .max(now + in_stream)
    }

    /// Makes the second commit of an erasure, unless that has happened. It covers what the account
    /// sent before the first one took effect, and tells the readers of verdicts.
    pub(super) async fn follow_up_erasure(&self, key: &str, extent: Extent) -> Result<(), Refusal> {
        let records = &self.users.records;
        let mark = FOLLOW_UPS.key([&key]);
        let (tenant, user) = key.split_once('/').unwrap_or_default();
        if records.get(&mark)?.is_some() {
            self.requests().erase_responses(tenant).await?;
        }
        let all = [Aggregate::accounts_of(tenant), credentials(), erasures()];
        let mut tx = records.begin(all).await?;
        let Some(FollowUp {
            at,
            account,
            unnamed,
            data,
        }) = records.get(&mark)?
        else {
            return Ok(());
        };
        let until = match account {
            Some(_) => self.now().clamp(at, at + COMMIT_TIME),
            None => at,
        };
        let person = Person {
            owner: Owner {
                name: tenant.to_owned(),
                unnamed,
            },
            user: user.into(),
        };
        self.write_erasures(&mut tx, &person, until, extent)?;
        records.add_erasure_notices(&mut tx, person.erasure_notices(until, data))?;
        // A stored follow-up may be from an erasure that had yet to remove the account.
        if self.access().account_id(tenant, user)? == account {
            self.access().erase_account(
                &mut tx,
                &Caller::local_operator("server"),
                tenant,
                user,
            )?;
        }
        let (mut tx, ()) = self
            .erase_blocking(tx, (tenant, user), |access, tx, person| {
                access.erase_added_teams(tx, person)?;
                access.erase_from_audit_logs(tx, person)
            })
            .await?;
        self.erase_questions(&mut tx, tenant, user, until).await?;
        tx.delete(&mark);
        Ok(tx.commit().await?)
    }

    /// Runs a step that reads whole contests or logs on a thread that may block.
    async fn erase_blocking<T, Step>(
        &self,
        mut tx: Transaction,
        (tenant, user): (&str, &str),
        step: Step,
    ) -> Result<(Transaction, T), Refusal>
    where
        T: Send + 'static,
        Step:
            FnOnce(&Access, &mut Transaction, (&str, &str)) -> Result<T, Refusal> + Send + 'static,
    {
        let access = Arc::clone(self.access());
        let tenant = tenant.to_owned();
        let user = user.to_owned();
        let done = self.blocking(move |_| {
            let result = step(&access, &mut tx, (&tenant, &user));
            Ok(result.map(|value| (tx, value)))
        });
        done.await?
    }

    /// Writes one record for the tenant's data, and one for tenantless data. Returns the keys.
    pub(super) fn write_erasures(
        &self,
        tx: &mut Transaction,
        Person { owner, user }: &Person,
        now: Timestamp,
        extent: Extent,
    ) -> Result<Vec<String>, Refusal> {
        let always = Timestamp(i64::MIN)..Timestamp(i64::MAX);
        let parts = [
            (TenantId::named(&owner.name), &always),
            (TenantId::from(""), &owner.unnamed),
        ];
        let mut keys = Vec::new();
        for (tenant, within) in parts {
            if !within.is_empty() {
                let key = Erasure::key(&tenant, user);
                let earlier = self.users.store.erasure(&key)?;
                let erasure = match extent {
                    Extent::UntilCommit => Erasure::covering_all_received(within, now, earlier),
                    Extent::UntilTime => Erasure::new(within, now, earlier),
                };
                tx.set(&ERASURES.key_from_stored(&key), &erasure);
                keys.push(key);
            }
        }
        Ok(keys)
    }

    /// Returns whether these erasures have finished in time.
    async fn await_erasures(&self, keys: &[String]) -> Result<bool, Refusal> {
        let deadline = Instant::now() + WAIT;
        while self
            .users
            .store
            .unfinished_erasures()?
            .iter()
            .any(|it| keys.contains(it))
        {
            if Instant::now() >= deadline {
                return Ok(false);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(true)
    }
}
