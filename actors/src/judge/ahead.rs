//! Compiles a package's validators and graders on an idle slot: before a contest, or while the
//! first submission is compiling, which would otherwise wait for both compilations in sequence.

use judging::packages::ProblemPackage;

use super::environment::JudgeEnvironment;
use super::jury;
use crate::pool::{SlotLease, Urgency};

/// Never returns. A judgement that needs the programs waits for them in the compile cache.
pub(super) async fn make(env: &JudgeEnvironment, package: &ProblemPackage, lease: &SlotLease) -> ! {
    // Compiling in another pool releases the slot. It might not be reacquired while other
    // judgements wait for these programs.
    let compiles_here = env.pools.compile_pool_for(lease.pool().kind()).is_none();
    if compiles_here
        && is_due(env, package)
        && let Some(idle) = lease.pool().try_lease_idle()
    {
        compile_all(env, package, &idle).await;
    }
    std::future::pending().await
}

/// Compiles the programs that judging needs. Returns false if a job needed the slot first.
pub async fn precompile(env: &JudgeEnvironment, package: &ProblemPackage) -> bool {
    if !is_due(env, package) {
        env.precompiled_packages.insert(package.hash);
        return true;
    }
    let Ok(lease) = env
        .pools
        .internal_work_pool()
        .lease(Urgency::Background)
        .await
    else {
        return false;
    };
    tokio::select! {
        () = compile_all(env, package, &lease) => true,
        () = env.pools.until_wanted() => false,
    }
}

fn is_due(env: &JudgeEnvironment, package: &ProblemPackage) -> bool {
    jury::sources(package).next().is_some() && !env.precompiled_packages.contains(package.hash)
}

async fn compile_all(env: &JudgeEnvironment, package: &ProblemPackage, lease: &SlotLease) {
    for source in jury::sources(package) {
        // Errors are reported later, when the program is needed. The future is boxed because this
        // is rare and would enlarge every judgement's future.
        let _ = Box::pin(jury::program(env, package, "a program", source, lease)).await;
    }
    env.precompiled_packages.insert(package.hash);
}
