//! Raises this process's limit on open files to the maximum allowed.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// A higher limit is not needed, and some child programs iterate over every possible file
/// descriptor.
const MAX_OPEN_FILES: u64 = 1 << 20;

/// Raises the soft limit, which is 1024 in most shells, to the hard limit. Child processes inherit
/// it, and the runner needs a descriptor for each file that a compiler creates. Judged programs
/// have their own limits.
pub(crate) fn allow_all() {
    // This needs no privileges. If a system call filter blocks it, the limit stays unchanged.
    let _ = setrlimit(Resource::Nofile, raised(getrlimit(Resource::Nofile)));
}

fn raised(limit: Rlimit) -> Rlimit {
    let max = limit.maximum.unwrap_or(MAX_OPEN_FILES).min(MAX_OPEN_FILES);
    Rlimit {
        current: limit.current.map(|current| current.max(max)),
        maximum: limit.maximum,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_soft_limit_is_raised_and_never_lowered() {
        let check = |current, maximum, expected| {
            let limit = raised(Rlimit { current, maximum });
            assert_eq!((limit.current, limit.maximum), (expected, maximum));
        };
        check(Some(1_024), Some(524_288), Some(524_288));
        check(Some(1_024), None, Some(MAX_OPEN_FILES));
        check(Some(1_024), Some(1 << 30), Some(MAX_OPEN_FILES));
        check(Some(1 << 30), Some(1 << 30), Some(1 << 30));
        check(None, None, None);
    }
}
