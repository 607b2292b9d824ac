//! An administrator who manages real accounts and keys, and the checks of what was taken away.
//!
//! An account that is created as an admin only loses rights, so every loss must still hold in the
//! end. Only the other accounts are promoted.

use std::collections::BTreeSet;

use gavel_service::Role;
use gavel_service::access::accounts::{NewRights, NewUser};
use gavel_service::access::admin_requests::AdminRequest;
use gavel_service::access::keys::NewKey;
use serde_json::Value;
use supervision::clock::Clock;

use super::World;

const OPERATOR: &str = "root";

/// The acknowledged restrictions, which even a restore keeps.
#[derive(Clone, Default)]
pub(super) struct Restricted {
    demoted: BTreeSet<String>,
    disabled: BTreeSet<String>,
    removed: BTreeSet<String>,
    revoked_keys: BTreeSet<String>,
}

/// The acknowledged grants, which a restore undoes.
#[derive(Clone, Default)]
pub(super) struct Granted {
    accounts: BTreeSet<String>,
    promoted: BTreeSet<String>,
}

fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

impl World {
    async fn administer(&self, at: usize, request: AdminRequest) -> Value {
        let access = &self.gateways[at].process().access;
        access.execute_admin_request(request).await.unwrap()
    }

    async fn list(&self, at: usize, request: AdminRequest) -> Vec<Value> {
        let mut all: Vec<Value> =
            serde_json::from_value(self.administer(at, request).await).unwrap();
        all.retain(|item| item["name"] != OPERATOR);
        all
    }

    pub(super) async fn create_operator(&self, at: usize) {
        self.administer(at, AdminRequest::Init(OPERATOR.to_owned(), None))
            .await;
    }

    /// Makes one random change.
    pub(super) async fn change_accounts(&mut self, at: usize) {
        if self.gateways[at]
            .process()
            .access
            .is_authentication_disabled()
            .unwrap()
        {
            return;
        }
        let users = self.list(at, AdminRequest::Users).await;
        if users.len() < 2 {
            return self.add_account(at).await;
        }
        let name = text(&users[self.random.below(users.len())]["name"]);
        let with_role = |role| {
            let rights = NewRights {
                role: Some(role),
                ..NewRights::default()
            };
            AdminRequest::SetUser(name.clone(), rights)
        };
        let restricted = &mut self.ledger.restricted;
        let (request, noted) = match self.random.below(8) {
            0 => return self.add_account(at).await,
            1 | 2 => return self.change_keys(at).await,
            3 => (
                AdminRequest::RemoveUser(name.clone()),
                &mut restricted.removed,
            ),
            4 => (
                AdminRequest::SetDisabled(name.clone(), true),
                &mut restricted.disabled,
            ),
            _ if name.starts_with("admin") => (with_role(Role::User), &mut restricted.demoted),
            _ => (with_role(Role::Admin), &mut self.ledger.granted.promoted),
        };
        println!("{request:?} at g{at}");
        noted.insert(name);
        self.administer(at, request).await;
    }

    async fn add_account(&mut self, at: usize) {
        let (kind, role) = [("admin", Role::Admin), ("user", Role::User)][self.random.below(2)];
        let name = format!("{kind}{}", self.clock.now().0);
        let user = NewUser {
            name: name.clone(),
            role: Some(role),
            ..NewUser::default()
        };
        self.administer(at, AdminRequest::AddUser(user)).await;
        self.ledger.granted.accounts.insert(name);
    }

    async fn change_keys(&mut self, at: usize) {
        let request = match self.list(at, AdminRequest::Keys).await.pop() {
            Some(key) if self.random.permille(600) => {
                self.ledger.restricted.revoked_keys.insert(text(&key["id"]));
                AdminRequest::RevokeKey(text(&key["id"]))
            }
            _ => AdminRequest::AddKey(NewKey::default()),
        };
        self.administer(at, request).await;
    }

    /// Checks gateways that are at rest.
    pub(super) async fn check_accounts(&self) {
        let restricted = &self.ledger.restricted;
        let users = self.list(0, AdminRequest::Users).await;
        for user in &users {
            let name = text(&user["name"]);
            assert!(!restricted.removed.contains(&name), "{name} is back");
            if restricted.demoted.contains(&name) {
                assert_eq!(user["role"], "user", "{name} is an admin again");
            }
            if restricted.disabled.contains(&name) {
                assert_eq!(user["disabled"], true, "{name} is enabled again");
            }
        }
        for name in self.ledger.granted.accounts.difference(&restricted.removed) {
            let is_reported = self
                .ledger
                .reports
                .contains(&format!("{name} with the role"));
            let exists = users.iter().any(|user| user["name"] == *name);
            assert!(exists || is_reported, "{name} is lost");
        }
        for key in self.list(0, AdminRequest::Keys).await {
            let id = text(&key["id"]);
            assert!(
                !restricted.revoked_keys.contains(&id),
                "key {id} works again"
            );
        }
    }

    /// Checks that nothing is in force that was granted after the restored backup.
    pub(super) async fn check_restored_accounts(&self) {
        let granted = &self.ledger.granted;
        for user in self.list(0, AdminRequest::Users).await {
            let name = text(&user["name"]);
            assert!(granted.accounts.contains(&name), "{name} came back");
            if name.starts_with("user") && user["role"] == "admin" {
                assert!(granted.promoted.contains(&name), "{name} is promoted again");
            }
        }
    }
}
