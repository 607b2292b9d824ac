//! Accounts that are imported during and after a rolling upgrade.

use super::Operator;
use crate::cluster::fixture::WAIT_TIMEOUT;
use crate::common::http::post_bytes;
use crate::common::people::Caller;
use crate::common::rejudging::expect;
use crate::common::waiting::within;

impl Operator {
    /// Imports an account for the team `red`, and checks its team at another gateway. Returns
    /// whether it also plays in the contest `before`, which has a team with that id.
    pub(super) fn imports_tenant_wide(&self, contest: &str, other: &Self) -> bool {
        let [here, there] = [self, other].map(|it| it.directory.lock()[&it.gateway].clone());
        let path = format!("/api/v1/contests/{contest}/import-teams");
        let sheet = format!("ID,Login\nred,red-{contest}");
        let headers = [("authorization", self.bearer.as_str())];
        let report = expect(
            200,
            post_bytes(&here, &path, sheet.as_bytes(), "text/csv", &headers),
        );
        within("the account has arrived", WAIT_TIMEOUT, || {
            other
                .read("admin/users")
                .to_string()
                .contains(&format!("red-{contest}"))
        });
        let account = Caller::of(&report["accounts"][0]);
        let plays =
            |id| expect(200, account.get(&there, &format!("contests/{id}")))["role"] == "team";
        assert!(plays(contest));
        plays("before")
    }
}
