//! Computes where a session resumes following a submission, possibly at another gateway.
//!
//! Replicas of a repaired log may number events differently, so a client's last sequence number can
//! mean another position here.
//!
//! **Invariant**: a subscriber always gets a submission's newest verdict, whatever number it
//! resumes from. Events that it has seen may be repeated.

/// Returns the sequence number after which to resume. `since` is the last number that the client
/// saw. The result is at most `known`, the last number here, and is before the newest `verdict` if
/// there is one.
#[must_use]
pub fn resume_position(since: u64, known: u64, verdict: Option<u64>) -> u64 {
    let unjudged = verdict.map_or(u64::MAX, |verdict| verdict.saturating_sub(1));
    since.min(known).min(unjudged)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resume_position_never_skips_the_verdict() {
        assert_eq!(resume_position(7, 9, None), 7);
        assert_eq!(resume_position(12, 9, None), 9, "it counted more elsewhere");
        assert_eq!(resume_position(5, 9, Some(8)), 5);
        assert_eq!(resume_position(9, 9, Some(8)), 7, "seen or not, it comes");
        assert_eq!(resume_position(12, 9, Some(1)), 0);
    }
}
