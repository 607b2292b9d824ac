//! Tracks which producers wait for which verdicts, and decides which gateway replies. That is the
//! gateway that accepted the request, or the leader if that gateway is gone or may have lost the
//! address.
//!
//! Every gateway reads all reply addresses from the stream. A requeued job and a verdict issued by
//! a gateway carry no address, so addresses are kept here until the verdict arrives.
//!
//! **Invariants**: every address that a live gateway knows gets a reply. Duplicate replies are
//! allowed. Memory use is bounded.

use std::collections::{BTreeMap, HashMap, VecDeque};

use judging::ids::{JudgementId, SubmissionId};

use super::Millis;

/// Maximum submissions whose addresses are kept. For an older one, only the address in its verdict
/// is used.
const SUBMISSIONS_MAX: usize = 50_000;
/// Maximum addresses per submission. A producer has a new address after each restart.
const ADDRESSES_MAX: usize = 4;
/// Maximum verdicts whose replies are monitored.
const VERDICTS_MAX: usize = 50_000;
/// How long to monitor the gateway that is responsible for a reply. A gateway counts as gone after
/// 15 s, and then a new leader may be needed.
const MONITOR_FOR: Millis = 60_000;

/// A reply's destination and the gateway that sends it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Address<T> {
    /// The destination.
    pub to: T,
    /// The gateway that accepted the request.
    pub via: String,
}

/// A verdict for which this gateway has not sent a reply.
#[derive(Clone, Debug)]
struct PendingReply<T> {
    judgement: JudgementId,
    address: Address<T>,
    since: Millis,
    /// Whether the verdict contains the address. If so, the responsible gateway knows it even after
    /// a restart.
    is_named: bool,
}

/// One gateway's table of waiting producers. `T` is the destination of a reply.
#[derive(Clone, Debug)]
pub struct Replies<T> {
    own: String,
    /// The addresses of each submission, with its key in `order`.
    wanted: HashMap<SubmissionId, (u64, Vec<Address<T>>)>,
    order: BTreeMap<u64, SubmissionId>,
    next: u64,
    pending: VecDeque<PendingReply<T>>,
}

impl<T: Clone + PartialEq> Replies<T> {
    /// Creates an empty table. `own` is the name of this gateway.
    #[must_use]
    pub fn new(own: &str) -> Self {
        Self {
            own: own.to_owned(),
            wanted: HashMap::new(),
            order: BTreeMap::new(),
            next: 0,
            pending: VecDeque::new(),
        }
    }

    /// Registers an address for a submission that has no verdict yet.
    pub fn wants(&mut self, submission: SubmissionId, address: Address<T>) {
        let (next, order) = (&mut self.next, &mut self.order);
        let (_, addresses) = self.wanted.entry(submission).or_insert_with(|| {
            *next += 1;
            order.insert(*next, submission);
            (*next, Vec::new())
        });
        if !addresses.iter().any(|known| known.to == address.to) {
            if addresses.len() >= ADDRESSES_MAX {
                addresses.remove(0);
            }
            addresses.push(address);
        }
        if self.wanted.len() > SUBMISSIONS_MAX
            && let Some((_, oldest)) = self.order.pop_first()
        {
            self.wanted.remove(&oldest);
        }
    }

    /// Removes an address that has received the verdict.
    pub fn delivered(&mut self, submission: SubmissionId, to: &T) {
        if let Some((_, addresses)) = self.wanted.get_mut(&submission) {
            addresses.retain(|known| known.to != *to);
            if addresses.is_empty() {
                self.settled(submission);
            }
        }
    }

    /// Forgets the addresses of a submission, because nothing has to be sent any more. Returns
    /// them.
    pub fn settled(&mut self, submission: SubmissionId) -> Vec<Address<T>> {
        let Some((place, addresses)) = self.wanted.remove(&submission) else {
            return Vec::new();
        };
        self.order.remove(&place);
        addresses
    }

    /// Handles a verdict, where `named` is the address that it contains. Returns the destinations
    /// that this gateway replies to now, and monitors the others.
    pub fn judged(
        &mut self,
        judgement: JudgementId,
        named: Option<Address<T>>,
        now: Millis,
    ) -> Vec<T> {
        let mut addresses = self.settled(judgement.submission);
        let is_named = |to: &T| named.as_ref().is_some_and(|named| named.to == *to);
        if let Some(named) = &named
            && !addresses.iter().any(|known| is_named(&known.to))
        {
            addresses.push(named.clone());
        }
        let mut own = Vec::new();
        for address in addresses {
            if address.via == self.own {
                own.push(address.to);
            } else {
                let is_named = is_named(&address.to);
                self.look_after(judgement, address, is_named, now);
            }
        }
        own
    }

    /// Schedules a retry of a reply that could not be sent.
    pub fn again(&mut self, judgement: JudgementId, to: T, now: Millis) {
        let via = self.own.clone();
        self.look_after(judgement, Address { to, via }, true, now);
    }

    fn look_after(
        &mut self,
        judgement: JudgementId,
        address: Address<T>,
        is_named: bool,
        since: Millis,
    ) {
        if self.pending.len() >= VERDICTS_MAX {
            self.pending.pop_front();
        }
        self.pending.push_back(PendingReply {
            judgement,
            address,
            since,
            is_named,
        });
    }

    /// Returns the replies that this gateway must send now. These are its own retries and, if it is
    /// the leader, the replies that the responsible gateway may not send.
    pub fn due(
        &mut self,
        leads: bool,
        is_there: impl Fn(&str) -> bool,
        now: Millis,
    ) -> Vec<(JudgementId, T)> {
        let own = self.own.as_str();
        let mut due = Vec::new();
        self.pending.retain(|pending| {
            let Address { to, via } = &pending.address;
            let is_due = via == own || (leads && (!pending.is_named || !is_there(via)));
            if is_due {
                due.push((pending.judgement, to.clone()));
            }
            !is_due && now.saturating_sub(pending.since) < MONITOR_FOR
        });
        due
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    fn first(n: u128) -> JudgementId {
        JudgementId {
            submission: SubmissionId(Uuid::from_u128(n)),
            generation: 1,
        }
    }

    fn address(to: &'static str, via: &str) -> Address<&'static str> {
        let via = via.to_owned();
        Address { to, via }
    }

    /// Returns two gateways that know of a request that `g1` accepted.
    fn both() -> [Replies<&'static str>; 2] {
        ["g1", "g2"].map(|name| {
            let mut replies = Replies::new(name);
            replies.wants(first(1).submission, address("a", "g1"));
            replies
        })
    }

    #[test]
    fn who_took_the_order_tells_and_nobody_else_while_he_is_there() {
        let [mut one, mut two] = both();
        let named = || Some(address("a", "g1"));
        assert_eq!(one.judged(first(1), named(), 0), ["a"]);
        assert_eq!(two.judged(first(1), named(), 0), [] as [&str; 0]);
        assert_eq!(one.due(true, |_| true, 1_000), []);
        assert_eq!(two.due(true, |_| true, 1_000), []);
    }

    #[test]
    fn a_gateway_that_dies_as_the_verdict_comes_is_stood_in_for() {
        let [_, mut two] = both();
        two.judged(first(1), Some(address("a", "g1")), 0);
        assert_eq!(two.due(true, |_| true, 14_000), [], "it is not known yet");
        assert_eq!(two.due(false, |_| false, 16_000), [], "somebody else leads");
        assert_eq!(two.due(true, |_| false, 20_000), [(first(1), "a")]);
        assert_eq!(two.due(true, |_| false, 21_000), [], "once");
        two.judged(first(2), Some(address("b", "g1")), 0);
        two.due(true, |_| true, MONITOR_FOR);
        assert_eq!(
            two.due(true, |_| false, MONITOR_FOR),
            [],
            "it was told long ago"
        );
    }

    #[test]
    fn a_verdict_that_names_nobody_is_told_to_who_wanted_it() {
        let [mut one, mut two] = both();
        assert_eq!(one.judged(first(1), None, 0), ["a"]);
        // The gateway that accepted the request may have restarted since.
        two.judged(first(1), None, 0);
        assert_eq!(two.due(true, |_| true, 1_000), [(first(1), "a")]);
    }

    #[test]
    fn a_producer_that_was_started_again_is_told_at_his_new_address() {
        let [_, mut two] = both();
        two.wants(first(1).submission, address("new", "g2"));
        two.wants(first(1).submission, address("new", "g2"));
        let addresses = two.judged(first(1), Some(address("a", "g1")), 0);
        assert_eq!(addresses, ["new"]);
        let [_, mut two] = both();
        two.wants(first(1).submission, address("new", "g2"));
        two.delivered(first(1).submission, &"new");
        assert_eq!(two.wanted.len(), 1, "the other one was not told");
        two.delivered(first(1).submission, &"a");
        assert_eq!((two.wanted.len(), two.order.len()), (0, 0));
        for (n, to) in ["b", "c", "d", "e", "f"].into_iter().enumerate() {
            two.wants(first(2).submission, address(to, "g2"));
            assert_eq!(two.wanted.len(), 1, "{n}");
        }
        assert_eq!(two.judged(first(2), None, 0), ["c", "d", "e", "f"]);
    }

    #[test]
    fn what_could_not_be_told_is_told_later_and_all_is_bounded() {
        let mut one = Replies::new("g1");
        one.again(first(1), "a", 0);
        assert_eq!(one.due(false, |_| true, 1_000), [(first(1), "a")]);
        for n in 0..=SUBMISSIONS_MAX as u128 {
            one.wants(first(n).submission, address("a", "g1"));
        }
        assert_eq!(
            (one.wanted.len(), one.order.len()),
            (SUBMISSIONS_MAX, SUBMISSIONS_MAX)
        );
        assert!(
            one.settled(first(0).submission).is_empty(),
            "the oldest went"
        );
        assert_eq!(one.settled(first(1).submission).len(), 1);
        assert_eq!(one.order.len(), SUBMISSIONS_MAX - 1);
        for n in 0..=VERDICTS_MAX as u128 {
            one.judged(first(n), Some(address("b", "g2")), 0);
        }
        assert_eq!(one.pending.len(), VERDICTS_MAX);
    }
}
