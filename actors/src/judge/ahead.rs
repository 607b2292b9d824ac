//! Compiles a package's validators and graders on an idle slot while its first submission is
//! compiling. Otherwise that submission would wait for both compilations in sequence.

use judging::packages::ProblemPackage;

use super::environment::Environment;
use super::jury;
use crate::pool::SlotLease;

/// A package that was forgotten costs one more look into the compile cache.
const MAX_REMEMBERED: usize = 4096;

/// Never returns. A judgement that needs the programs waits for them in the compile cache.
pub(super) async fn make(env: &Environment, package: &ProblemPackage, lease: &SlotLease) -> ! {
    let made = &env.precompiled_packages.0;
    // Compiling in another pool releases the slot. It might not be reacquired while other
    // judgements wait for these programs.
    let compiles_here = env.pools.compiler_for(lease.pool().kind()).is_none();
    if compiles_here
        && jury::sources(package).next().is_some()
        && !made.lock().contains(&package.hash)
        && let Some(idle) = lease.pool().try_lease_idle()
    {
        for source in jury::sources(package) {
            // Errors are reported later, when the program is needed. The future is boxed because
            // this is rare and would enlarge every judgement's future.
            let _ = Box::pin(jury::program(env, package, "a program", source, &idle)).await;
        }
        let mut made = made.lock();
        if made.len() >= MAX_REMEMBERED {
            made.clear();
        }
        made.insert(package.hash);
    }
    std::future::pending().await
}
