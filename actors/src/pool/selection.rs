//! Selects the pool for a submission and follows the configured chain of fallbacks. Pure.

use serde::{Deserialize, Serialize};

/// A kind of pool, by the isolation it gives.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Hash,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    utoipa::ToSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum PoolKind {
    /// Isolates with kernel namespaces. The default pool for all programs.
    Container,
    /// Isolates with a virtual machine. Intended for untrusted compiled code.
    Microvm,
    /// Runs programs in a process group. Only for verified users.
    Trusted,
}

impl PoolKind {
    /// Its name in configuration and reports.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Container => "container",
            Self::Microvm => "microvm",
            Self::Trusted => "trusted",
        }
    }

    /// The reason for a fallback from this pool on a judgehost that does not have it.
    #[must_use]
    pub fn missing_pool_reason(self) -> String {
        format!("there is no {} pool here", self.name())
    }

    /// Says how to judge this pool's submissions on a machine that cannot.
    #[must_use]
    pub fn missing_pool_advice(self) -> String {
        format!(
            "enable the {} pool, lead from it to another one in pools.fallback, or use --backend",
            self.name()
        )
    }

    /// The name of its actor in the supervision tree.
    pub(super) fn actor_name(self) -> &'static str {
        match self {
            Self::Container => "pool",
            Self::Microvm => "pool-microvm",
            Self::Trusted => "pool-trusted",
        }
    }
}

/// The properties of a submission that determine its pool.
#[derive(Clone, Copy, Debug)]
pub struct PoolRequirements<'a> {
    /// Whether an administrator has marked the user as verified.
    pub verified_user: bool,
    /// The language's id.
    pub language: &'a str,
    /// The ids of the languages that it extends, or of which it is an environment.
    pub ancestors: &'a [String],
    /// Memory limit of a run.
    pub memory_bytes: u64,
    /// The CPU demand, in thousandths of a CPU.
    pub cpu_millis: u32,
}

/// Languages whose programs are machine code or bring a compiler of their own along.
const COMPILED: [&str; 8] = [
    "c",
    "cgmp",
    "cpp",
    "cppgmp",
    "java",
    "javaalgs4",
    "rust",
    "go",
];

const MIB: u64 = 1 << 20;

/// The pool a submission should go to.
#[must_use]
pub fn select_pool_kind(needs: PoolRequirements<'_>) -> PoolKind {
    if needs.verified_user && needs.memory_bytes > 1024 * MIB {
        PoolKind::Trusted
    } else if COMPILED.contains(&needs.language)
        || needs
            .ancestors
            .iter()
            .any(|it| COMPILED.contains(&it.as_str()))
        || needs.memory_bytes > 256 * MIB
        || needs.cpu_millis > 500
    {
        PoolKind::Microvm
    } else {
        PoolKind::Container
    }
}

/// One link of the chain of fallbacks: what `from` cannot take goes to `to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FallbackStep {
    /// The pool that cannot run the job.
    pub from: PoolKind,
    /// The pool to try next.
    pub to: PoolKind,
}

/// The pools to use when the preferred one cannot run a job. Each kind has at most one step, and
/// weaker isolation is used only if a step names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fallbacks(pub Vec<FallbackStep>);

impl Default for Fallbacks {
    /// `microvm -> container` and `trusted -> microvm`, the latter being stronger.
    fn default() -> Self {
        let step = |from, to| FallbackStep { from, to };
        Self(vec![
            step(PoolKind::Microvm, PoolKind::Container),
            step(PoolKind::Trusted, PoolKind::Microvm),
        ])
    }
}

impl Fallbacks {
    /// Returns the pools that may serve `wanted`, in fallback order. Each appears once, even if the
    /// chain has a cycle.
    #[must_use]
    pub fn path(&self, wanted: PoolKind) -> Vec<PoolKind> {
        let mut path = vec![wanted];
        let mut kind = wanted;
        while let Some(step) = self.0.iter().find(|step| step.from == kind)
            && !path.contains(&step.to)
        {
            kind = step.to;
            path.push(kind);
        }
        path
    }

    /// Returns the pool for a communication problem, which no virtual machine can run.
    #[must_use]
    pub fn pool_supporting_fifos(&self, wanted: PoolKind) -> PoolKind {
        match self.path(wanted)[..] {
            [PoolKind::Microvm] | [PoolKind::Microvm, PoolKind::Container, ..] => {
                PoolKind::Container
            }
            _ => wanted,
        }
    }

    /// Returns the pool that serves `wanted` now: the first working one on its path, or else the
    /// first existing one, where jobs then wait.
    #[must_use]
    pub fn choose_serving_pool(
        &self,
        wanted: PoolKind,
        state: impl Fn(PoolKind) -> Option<bool>,
    ) -> Option<PoolKind> {
        let path = self.path(wanted);
        let works = path.iter().find(|kind| state(**kind) == Some(true));
        works
            .or_else(|| path.iter().find(|kind| state(**kind).is_some()))
            .copied()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn check(
        verified_user: bool,
        language: &str,
        memory_mib: u64,
        cpu_millis: u32,
        expected: PoolKind,
    ) {
        let needs = PoolRequirements {
            verified_user,
            language,
            ancestors: &[],
            memory_bytes: memory_mib * MIB,
            cpu_millis,
        };
        assert_eq!(select_pool_kind(needs), expected, "{needs:?}");
    }

    #[test]
    fn pool_is_selected_by_trust_language_and_limits() {
        use PoolKind::{Container, Microvm, Trusted};
        check(true, "python3", 1025, 100, Trusted);
        check(true, "cpp", 1025, 100, Trusted);
        check(false, "python3", 1025, 100, Microvm);
        check(true, "python3", 1024, 100, Microvm);
        for compiled in COMPILED {
            check(false, compiled, 64, 100, Microvm);
        }
        check(false, "python3", 257, 500, Microvm);
        check(false, "python3", 256, 501, Microvm);
        check(false, "python3", 256, 500, Container);
        check(true, "bash", 256, 500, Container);
    }

    /// Which pool serves `wanted`, where those in `working` work and those in `broken` do not.
    fn served(
        chain: &Fallbacks,
        wanted: PoolKind,
        working: &[PoolKind],
        broken: &[PoolKind],
    ) -> Option<PoolKind> {
        chain.choose_serving_pool(wanted, |kind| {
            let works = working.contains(&kind);
            (works || broken.contains(&kind)).then_some(works)
        })
    }

    #[test]
    fn missing_pool_falls_back_only_along_the_chain() {
        use PoolKind::{Container, Microvm, Trusted};
        let chain = Fallbacks::default();
        let resolve = |wanted, working: &[PoolKind]| served(&chain, wanted, working, &[]);
        assert_eq!(resolve(Microvm, &[Container]), Some(Container));
        assert_eq!(resolve(Trusted, &[Container]), Some(Container));
        assert_eq!(resolve(Trusted, &[Container, Trusted]), Some(Trusted));
        assert_eq!(resolve(Container, &[Trusted]), None);
        let none = Fallbacks(vec![]);
        assert_eq!(served(&none, Microvm, &[Container], &[]), None);
    }

    #[test]
    fn broken_pool_is_skipped_while_another_works() {
        use PoolKind::{Container, Microvm, Trusted};
        let chain = Fallbacks::default();
        let resolve = |wanted, working: &[PoolKind], broken: &[PoolKind]| {
            served(&chain, wanted, working, broken)
        };
        assert_eq!(resolve(Microvm, &[Container], &[Microvm]), Some(Container));
        assert_eq!(resolve(Microvm, &[], &[Microvm, Container]), Some(Microvm));
        assert_eq!(resolve(Trusted, &[], &[Container]), Some(Container));
        assert_eq!(
            resolve(Container, &[Microvm], &[Container]),
            Some(Container)
        );
    }

    #[test]
    fn communication_problem_falls_back_from_microvm_to_container_pool() {
        use PoolKind::{Container, Microvm, Trusted};
        assert_eq!(Fallbacks(vec![]).pool_supporting_fifos(Microvm), Container);
        assert_eq!(
            Fallbacks::default().pool_supporting_fifos(Microvm),
            Container
        );
        assert_eq!(Fallbacks::default().pool_supporting_fifos(Trusted), Trusted);
        let (from, to) = (Microvm, Trusted);
        assert_eq!(
            Fallbacks(vec![FallbackStep { from, to }]).pool_supporting_fifos(Microvm),
            Microvm
        );
    }

    proptest! {
        /// For any steps, a path starts with the wanted pool, has no duplicates and follows the
        /// steps.
        #[test]
        fn fallback_paths_are_finite_and_have_no_duplicates(steps in prop::collection::vec((0usize..3, 0usize..3), 0..6), wanted in 0usize..3) {
            let kinds = [PoolKind::Container, PoolKind::Microvm, PoolKind::Trusted];
            let steps: Vec<FallbackStep> = steps.into_iter().map(|(from, to)| FallbackStep { from: kinds[from], to: kinds[to] }).collect();
            let path = Fallbacks(steps.clone()).path(kinds[wanted]);
            prop_assert_eq!(path[0], kinds[wanted]);
            for &[from, to] in path.array_windows() {
                let step = FallbackStep { from, to };
                prop_assert!(steps.contains(&step));
            }
            let mut unique = path.clone();
            unique.sort();
            unique.dedup();
            prop_assert_eq!(unique.len(), path.len());
        }
    }
}
