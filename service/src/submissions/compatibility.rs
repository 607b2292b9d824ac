//! Checks that the members of a cluster are new enough for a submission.

use std::time::Duration;

use cluster::gateway::{FUNCTION_NAMES, FUNCTION_SHAPES, SCORING_2, SCORING_3, TESTCASE_SELECTION};
use cluster::rules::presence::Role as MemberRole;
use contests::Settings;
use judging::submissions::Submission;

use crate::{Refusal, Service};

/// How long a request waits for a gateway that has just started to hear from all members.
const MEMBERS_TIMEOUT: Duration = Duration::from_secs(4);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

impl Service {
    /// Names an extension of a submission's package that an old judgehost would ignore. Returns
    /// `None` on a single server.
    pub(super) fn extension_to_check(&self, submission: &Submission) -> Option<&'static str> {
        if self.submissions.availability.members.is_none() || submission.is_snippet() {
            return None;
        }
        let package = self.submissions.library.get(&submission.problem)?;
        package.unversioned_extension()
    }

    /// Checks that no judgehost would ignore a package's extension and fail correct programs.
    pub(super) async fn check_extension_support(&self, extension: &str) -> Result<(), Refusal> {
        // Judgehosts do not announce these extensions. They were released together with the
        // selection of testcases, so its announcement covers them.
        let older = self.find_lacking(Some(MemberRole::Judgehost), TESTCASE_SELECTION);
        older.await?.map_or(Ok(()), |member| {
            Err(Refusal::UpgradeUnfinished(format!(
                "{member} cannot judge problems with {extension}: upgrade it or stop it"
            )))
        })
    }

    /// Checks that no member runs 0.2.0 if a submission to a function problem needs more. That
    /// version refuses the newer signatures, has no driver for TypeScript, and ignores `args`.
    pub(super) async fn check_function_support(
        &self,
        submission: &Submission,
    ) -> Result<(), Refusal> {
        let package = self.submissions.library.get(&submission.problem);
        let Some(signature) = package.as_ref().and_then(|it| it.function.as_ref()) else {
            return Ok(());
        };
        if signature.has_reserved_names()
            || package
                .as_ref()
                .is_some_and(|it| it.priority_queue_version == Some(5))
        {
            let older = self.find_lacking(Some(MemberRole::Judgehost), FUNCTION_NAMES);
            if let Some(member) = older.await? {
                return Err(Refusal::UpgradeUnfinished(format!(
                    "{member} does not support this function's names or queues: upgrade it or stop it"
                )));
            }
        }
        let language = self.submissions.catalogue.get(submission.language.as_str());
        let (role, what) = if submission.extras.args.is_some() {
            (None, "custom arguments")
        } else if signature.is_extended() {
            (Some(MemberRole::Judgehost), "this function's signature")
        } else if language.is_some_and(|it| it.owns("solution.ts")) {
            (Some(MemberRole::Judgehost), "functions in TypeScript")
        } else {
            return Ok(());
        };
        let older = self.find_lacking(role, FUNCTION_SHAPES).await?;
        older.map_or(Ok(()), |member| {
            Err(Refusal::UpgradeUnfinished(format!(
                "{member} does not support {what}: upgrade it or stop it"
            )))
        })
    }

    /// Names a member of the cluster that does not announce an ability, if there is one.
    pub(crate) async fn member_lacking(&self, ability: &str) -> Result<Option<String>, Refusal> {
        self.find_lacking(None, ability).await
    }

    /// Whether a gateway is known not to announce an ability.
    pub(crate) fn gateway_lacks(&self, ability: &str) -> bool {
        let members = self.submissions.availability.members.as_ref();
        members.is_some_and(|it| it.gateway_ignoring(ability).is_some())
    }

    /// Returns the newest version of the scoring rules that no gateway is known to lack.
    pub(crate) fn shared_scoring_version(&self) -> u32 {
        if self.gateway_lacks(SCORING_2) {
            1
        } else if self.gateway_lacks(SCORING_3) {
            2
        } else {
            Settings::SCORING_VERSION
        }
    }

    /// Checks that all gateways have a version of the scoring rules, from 2 on.
    pub(crate) async fn check_scoring_support(&self, version: u32) -> Result<(), Refusal> {
        let ability = if version > 2 { SCORING_3 } else { SCORING_2 };
        let older = self
            .find_lacking(Some(MemberRole::Gateway), ability)
            .await?;
        older.map_or(Ok(()), |member| {
            Err(Refusal::UpgradeUnfinished(format!(
                "{member} has older scoring rules: upgrade it or stop it"
            )))
        })
    }

    async fn find_lacking(
        &self,
        role: Option<MemberRole>,
        ability: &str,
    ) -> Result<Option<String>, Refusal> {
        let Some(members) = &self.submissions.availability.members else {
            return Ok(None);
        };
        let known = tokio::time::timeout(MEMBERS_TIMEOUT, async {
            while !members.are_known() {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        });
        known.await.map_err(|_| Refusal::Behind)?;
        let mut older = None;
        members.each(|member| {
            if role.is_none_or(|role| role == member.role)
                && !member.state.reads.iter().any(|it| it == ability)
            {
                older = Some(format!("{:?}", member.role).to_lowercase() + " " + member.name);
            }
        });
        Ok(older)
    }
}
