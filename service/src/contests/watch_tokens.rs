//! Creates, lists and revokes the tokens that show a contest's scoreboard as its teams see it.
//!
//! **Invariants**: a token is shown only once. Deleting a contest deletes its tokens, so they never
//! show a later contest with the same id.

use std::collections::HashSet;
use std::time::Duration;

use contests::{Contest, Phase, ScoreboardVisibility};
use judging::ids::{ContestId, Timestamp};
use judging::one_line;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::aggregates::Part;
use crate::access::Secret;
use crate::access::contest_tokens::{CONTEST_TOKENS, ContestToken};
use crate::access::keys::parse_expiry;
use crate::commands::retrying;
use crate::operations::audit::{self, Subject};
use crate::paging::PageQuery;
use crate::views::times::iso;
use crate::{Caller, Refusal, Scope, Service};

/// The most valid tokens of one contest. Any number of viewers can share one.
const MAX_TOKENS: usize = 1000;
const MAX_NAME_CHARS: usize = 100;
const DAY_SECONDS: u64 = 24 * 3600;
/// How long a token outlasts its contest by default. It covers an extension and the ceremony.
const DEFAULT_AFTER_END: Duration = Duration::from_secs(7 * DAY_SECONDS);
const MAX_LIFETIME_DAYS: u64 = 366;

/// A request for a watch token of a contest.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema, clap::Args)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct NewContestWatchToken {
    /// What it is for, in at most 100 characters
    #[schema(example = "Screen in the hall")]
    #[arg(long)]
    name: Option<String>,
    /// Expiry as a duration or a time, within 366 days; defaults to a week after the contest's end
    #[schema(example = "12h")]
    #[arg(long, value_name = "WHEN")]
    expires: Option<String>,
}

/// Shows the scoreboard of one contest as its teams see it, and permits nothing else.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ContestWatchToken {
    /// Identifies it for a revocation. It is no secret.
    pub id: String,
    pub name: Option<String>,
    pub created_at: String,
    pub expires_at: String,
    /// Send it as a bearer token, or as the subprotocol of a WebSocket. It is shown only once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<Secret>,
    /// The path of the web UI's scoreboard for a screen, with the token. It is shown only once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub screen_path: Option<Secret>,
    /// Why a new token does not show the scoreboard yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// The valid watch tokens of a contest, oldest first.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ContestWatchTokens {
    pub tokens: Vec<ContestWatchToken>,
    /// Pass this as `cursor` to get the next page. Absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

impl Service {
    /// Lists the tokens of a contest to its staff, without their secrets.
    pub async fn contest_watch_tokens(
        &self,
        caller: &Caller,
        id: &ContestId,
        page: &PageQuery,
    ) -> Result<ContestWatchTokens, Refusal> {
        self.staffed(caller, id, Scope::Read)?;
        let pager = page.to_pager::<(Timestamp, String)>("watch-tokens")?;
        let valid = self.valid_tokens(id).await?;
        let tokens = valid.into_iter().map(|(_place, token)| token);
        let page = pager.page_of_unsorted(tokens, |token| (token.created_at, token.id.clone()));
        Ok(ContestWatchTokens {
            tokens: page.items.into_iter().map(view).collect(),
            next_cursor: page.next_cursor,
        })
    }

    /// Creates a token, for an organiser who may read the scoreboard.
    pub async fn add_contest_watch_token(
        &self,
        caller: &Caller,
        id: &ContestId,
        new: &NewContestWatchToken,
    ) -> Result<ContestWatchToken, Refusal> {
        self.organised(caller, id)?;
        caller.require_scope(Scope::Read)?;
        // An unstored contest would end with its file, and leave its tokens behind.
        self.store_file(id).await?;
        retrying(|| self.try_adding_watch_token(caller, id, new)).await
    }

    async fn try_adding_watch_token(
        &self,
        caller: &Caller,
        id: &ContestId,
        new: &NewContestWatchToken,
    ) -> Result<ContestWatchToken, Refusal> {
        let mut tx = self.begin_in(id, &[Part::WatchTokens]).await?;
        let contest = self.organised(caller, id)?;
        let now = self.now();
        let name = new.checked_name()?;
        let expires_at = new.expiry(&contest, now)?;
        let place = self.free_token_place(id).await?;
        let (record, token) = ContestToken::generate(id, place, name, now..expires_at);
        tx.set(&CONTEST_TOKENS.key([id, &place]), &record);
        let detail = format!("{} until {}", record.id, iso(expires_at));
        let subject = Subject::Contest(id);
        audit::add(&mut tx, caller, subject, "watch-token.add", &detail);
        let created = ContestWatchToken {
            // A browser sends the fragment neither to the server nor as a referrer.
            screen_path: Some(Secret(format!("/contests/{id}/screen#{}", token.0))),
            token: Some(token),
            warnings: Vec::from_iter(why_hidden(&contest, now).map(str::to_owned)),
            ..view(record)
        };
        tx.set_response(|| Some(&created));
        tx.commit().await?;
        Ok(created)
    }

    /// Revokes a token, and closes the WebSockets that use it.
    pub async fn revoke_contest_watch_token(
        &self,
        caller: &Caller,
        id: &ContestId,
        token_id: &str,
    ) -> Result<(), Refusal> {
        self.organised(caller, id)?;
        retrying(|| async {
            let mut tx = self.begin_in(id, &[Part::WatchTokens]).await?;
            self.organised(caller, id)?;
            let valid = self.valid_tokens(id).await?;
            let found = valid.into_iter().find(|(_, token)| token.id == token_id);
            let (place, _) = found.ok_or(Refusal::NoSuch("watch token"))?;
            tx.delete(&CONTEST_TOKENS.key([id, &place]));
            let subject = Subject::Contest(id);
            audit::add(&mut tx, caller, subject, "watch-token.revoke", token_id);
            Ok(tx.commit().await?)
        })
        .await
    }

    /// Returns the tokens that have not expired, each with its place.
    async fn valid_tokens(&self, id: &ContestId) -> Result<Vec<(String, ContestToken)>, Refusal> {
        let mut all = self.records_below(CONTEST_TOKENS.with_prefix([id])).await?;
        let now = self.now();
        all.retain(|(_, token)| now < token.expires_at);
        Ok(all)
    }

    async fn free_token_place(&self, id: &ContestId) -> Result<usize, Refusal> {
        let valid = self.valid_tokens(id).await?;
        let taken: HashSet<String> = valid.into_iter().map(|(place, _)| place).collect();
        let free = (0..MAX_TOKENS).find(|place| !taken.contains(&place.to_string()));
        free.ok_or_else(|| {
            Refusal::Conflict(format!(
                "a contest can have at most {MAX_TOKENS} watch tokens; revoke one, or let \
                 viewers share a token"
            ))
        })
    }
}

impl NewContestWatchToken {
    fn checked_name(&self) -> Result<Option<String>, Refusal> {
        let name = self.name.as_deref().unwrap_or_default().trim();
        let invalid = |reason: &str| Refusal::invalid(format!("name {reason}")).with_field("/name");
        if name.is_empty() {
            return Ok(None);
        }
        if name.chars().count() > MAX_NAME_CHARS {
            let reason = format!("may have at most {MAX_NAME_CHARS} characters");
            return Err(invalid(&reason));
        }
        one_line::check(name).map_err(|reason| invalid(&reason))?;
        Ok(Some(name.to_owned()))
    }

    fn expiry(&self, contest: &Contest, now: Timestamp) -> Result<Timestamp, Refusal> {
        let latest = now + Duration::from_secs(MAX_LIFETIME_DAYS * DAY_SECONDS);
        let Some(requested) = &self.expires else {
            let end = contest.schedule.latest_deadline().max(now);
            return Ok(latest.min(end + DEFAULT_AFTER_END));
        };
        let requested = parse_expiry(requested, now)?;
        if requested > latest {
            let message = format!("expires must be within {MAX_LIFETIME_DAYS} days");
            return Err(Refusal::invalid(message).with_field("/expires"));
        }
        Ok(requested)
    }
}

/// Returns the reason why the holder of a token does not see the scoreboard now.
pub(super) fn why_hidden(contest: &Contest, now: Timestamp) -> Option<&'static str> {
    if contest.settings.scoreboard_visibility == ScoreboardVisibility::Staff {
        return Some("a watch token does not show the scoreboard while only staff see it");
    }
    // A team that has not started could read the screen.
    let is_window_open = contest.schedule.window.is_some() && contest.phase(now) != Phase::Over;
    is_window_open
        .then_some("a watch token shows the scoreboard of a contest with a window after its end")
}

fn view(token: ContestToken) -> ContestWatchToken {
    ContestWatchToken {
        id: token.id,
        name: token.name,
        created_at: iso(token.created_at),
        expires_at: iso(token.expires_at),
        token: None,
        screen_path: None,
        warnings: Vec::new(),
    }
}
