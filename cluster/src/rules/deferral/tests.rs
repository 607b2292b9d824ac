//! Compares the order of a cluster with that of one server.

use std::collections::VecDeque;

use actors::job_source::TurnQueue;
use judging::submissions::Submitter;
use proptest::prelude::*;
use uuid::Uuid;

use super::*;

/// The note says whether a submission is paused.
type Deferred = DeferredJobs<(), bool>;

fn id(number: usize) -> SubmissionId {
    SubmissionId(Uuid::from_u128(number as u128))
}

fn number(id: SubmissionId) -> usize {
    id.0.as_u128() as usize
}

/// Parties 0 to 3 are teams in a contest.
fn owner(tenant: u8, party: u8) -> JobOwner {
    let is_team = party < 4;
    let name = party.to_string();
    let turns = TurnOwner {
        tenant: tenant.to_string().as_str().into(),
        party: match is_team {
            true => Submitter::Team(name.as_str().into()),
            false => Submitter::User(name.as_str().into()),
        },
        goes_first: is_team,
    };
    JobOwner {
        turns,
        leaves_slot: false,
    }
}

fn choose(deferred: &mut Deferred, places: usize) -> Vec<usize> {
    let chosen = deferred.take_next_batch((), places, |is_paused| *is_paused);
    chosen.into_iter().map(|(id, _)| number(id)).collect()
}

/// Two gateways and a broker's queue of `window` jobs.
#[derive(Default)]
struct Cluster {
    gateways: [Deferred; 2],
    leader: usize,
    queue: VecDeque<usize>,
    window: usize,
}

impl Cluster {
    fn tell_all(&mut self, tell: impl FnMut(&mut Deferred)) {
        self.gateways.iter_mut().for_each(tell);
    }

    fn fill(&mut self) {
        let ready = self.queue.len();
        self.tell_all(|gateway| _ = gateway.record_depth((), ready, 1));
        for job in choose(&mut self.gateways[self.leader], self.window - ready) {
            self.queue.push_back(job);
            self.tell_all(|gateway| gateway.record_released(id(job)));
        }
    }
}

#[derive(Clone, Debug)]
enum Step {
    Arrive { tenant: u8, party: u8, count: usize },
    Judge(usize),
    ChangeLeader,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let arrive = |(tenant, party, count)| Step::Arrive {
        tenant,
        party,
        count,
    };
    let step = prop_oneof![
        6 => (0..3_u8, 0..12_u8, 1..9_usize).prop_map(arrive),
        4 => (1..12_usize).prop_map(Step::Judge),
        1 => Just(Step::ChangeLeader),
    ];
    prop::collection::vec(step, 1..60)
}

proptest! {
    #[test]
    fn jobs_start_as_on_one_server_within_the_window(steps in steps(), window in 1..6_usize) {
        let mut server = TurnQueue::<usize>::default();
        let mut cluster = Cluster { window, ..Cluster::default() };
        let mut on_server = Vec::new();
        let mut in_cluster = Vec::new();
        let mut arrivals = 0;
        for step in steps.into_iter().chain([Step::Judge(1000)]) {
            match step {
                Step::Arrive { tenant, party, count } => for _ in 0..count {
                    let job = arrivals;
                    arrivals += 1;
                    let owner = owner(tenant, party);
                    server.push(0, &owner.turns, job);
                    cluster.tell_all(|gateway| gateway.record_accepted(id(job), owner.clone(), (), Some(false)));
                    cluster.fill();
                },
                Step::Judge(count) => for _ in 0..count {
                    on_server.extend(server.pop(&[0], |_| true));
                    let Some(job) = cluster.queue.pop_front() else { break };
                    in_cluster.push(job);
                    cluster.fill();
                    cluster.tell_all(|gateway| gateway.record_judged(id(job)));
                },
                Step::ChangeLeader => cluster.leader = 1 - cluster.leader,
            }
        }
        prop_assert_eq!([on_server.len(), in_cluster.len()], [arrivals; 2]);
        for (place, job) in on_server.iter().enumerate() {
            let mut until_window = in_cluster.iter().take(place + window + 1);
            prop_assert!(until_window.any(|other| other == job), "{job}: {on_server:?} {in_cluster:?}");
        }
    }

    /// Messages repeat, submissions are cancelled and publishing fails.
    #[test]
    fn any_sequence_of_calls_loses_no_submission_and_leaves_nothing_behind(
        steps in prop::collection::vec((0..8_u8, 0..12_usize), 0..120),
    ) {
        let mut deferred = Deferred::default();
        let mut accepted = Vec::new();
        let mut chosen = Vec::new();
        for (step, job) in steps {
            let owner = JobOwner { leaves_slot: job % 3 == 0, ..owner(job as u8 % 2, 5) };
            match step {
                0..=2 if !accepted.contains(&job) => {
                    accepted.push(job);
                    deferred.record_accepted(id(job), owner, (), (step > 0).then_some(step == 2));
                }
                3 => deferred.record_released(id(job)),
                4 => deferred.record_judged(id(job)),
                5 => _ = deferred.record_depth((), job % 3, 2),
                6 => chosen = choose(&mut deferred, 2),
                _ => chosen.drain(..).for_each(|job| deferred.put_back(id(job))),
            }
        }
        for _ in 0..accepted.len() {
            deferred.record_depth((), 0, 100);
            for (id, _) in deferred.take_next_batch((), 1, |_| false) {
                prop_assert!(deferred.contains(id));
            }
        }
        prop_assert_eq!(deferred.waiting_counts(), []);
        (0..12).for_each(|job| deferred.record_judged(id(job)));
        prop_assert!(deferred.queues.is_empty() && deferred.lines.values().all(Line::is_empty));
    }
}

#[test]
fn submission_is_chosen_once_and_held_until_the_stream_has_its_release() {
    let mut deferred = Deferred::default();
    for job in 0..3 {
        deferred.record_accepted(id(job), owner(0, 5), (), Some(false));
    }
    assert_eq!(choose(&mut deferred, 2), [0, 1]);
    deferred.put_back(id(0));
    deferred.put_back(id(0));
    assert_eq!(deferred.newest_waiting((), &owner(0, 5)), Some(id(2)));
    assert_eq!(choose(&mut deferred, 9), [0, 2]);
    assert!(choose(&mut deferred, 9).is_empty());
    assert!(deferred.contains(id(0)));
    deferred.record_released(id(0));
    deferred.record_accepted(id(0), owner(0, 5), (), Some(false));
    assert!(!deferred.contains(id(0)));
}

#[test]
fn paused_submissions_use_no_turns_and_go_first_afterwards() {
    let mut deferred = Deferred::default();
    for job in 0..40 {
        let is_paused = job < 20;
        let tenant = u8::from(is_paused);
        deferred.record_accepted(id(job), owner(tenant, 5), (), Some(is_paused));
    }
    for job in 20..30 {
        assert_eq!(choose(&mut deferred, 1), [job]);
        deferred.record_judged(id(job));
    }
    assert!(choose(&mut deferred, 0).is_empty());
    // A newcomer has no credit for the rounds of the pause.
    for job in 40..43 {
        deferred.record_accepted(id(job), owner(2, 5), (), Some(false));
    }
    assert_eq!(choose(&mut deferred, 4), [40, 30, 41, 31]);
    assert_eq!(deferred.take_next_batch((), 1, |_| false), [(id(0), true)]);
}

#[test]
fn trial_runs_leave_a_slot_to_others() {
    let mut deferred = Deferred::default();
    let owner = JobOwner {
        leaves_slot: true,
        ..owner(0, 0)
    };
    for job in 0..4 {
        deferred.record_accepted(id(job), owner.clone(), (), Some(false));
    }
    deferred.record_depth((), 0, 3);
    assert_eq!(choose(&mut deferred, 9), [0, 1]);
    deferred.record_judged(id(1));
    deferred.record_depth((), 0, 3);
    assert_eq!(choose(&mut deferred, 9), [2]);
}
