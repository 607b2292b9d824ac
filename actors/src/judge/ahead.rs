//! Compiles what a package brings (validators, graders) on an idle slot while its first submission is compiled: else that one would
//! wait for both, one after the other.

use judging::packages::ProblemPackage;

use super::environment::Environment;
use super::jury;
use crate::pool::SlotLease;

/// Never ends by itself: whoever needs the programs waits for them at the compile cache.
pub(super) async fn make(env: &Environment, package: &ProblemPackage, lease: &SlotLease) -> ! {
    let made = &env.made_ahead.0;
    // A slot that had to be given back for another pool's might not come back while others wait for what it was to compile.
    let compiles_here = env.pools.compiler_for(lease.pool().kind()).is_none();
    if compiles_here
        && jury::sources(package).next().is_some()
        && !made.lock().contains(&package.hash)
        && let Some(idle) = lease.pool().try_lease_idle()
    {
        for source in jury::sources(package) {
            // What fails here is reported where it is needed. Boxed: it is rare, and every judgement has room for it otherwise.
            let _ = Box::pin(jury::program(env, package, "a program", source, &idle)).await;
        }
        made.lock().insert(package.hash);
    }
    std::future::pending().await
}
