//! The policy on 32 simulated slots, with a clock that only the scripted programs move.

use judging::judgements::VerdictReport;
use judging::verdicts::Verdict;
use sandboxes::resources::Cores;

use super::*;
use crate::pool::Urgency;
use crate::testing::{Package, World};

const SUBTASKS: &str = "subtasks:
- {name: a, points: 20, testcases: [secret/001, secret/002, secret/003, secret/004]}
- {name: b, points: 30, testcases: [secret/004, secret/005, secret/006, secret/007]}
- {name: c, points: 20, testcases: [secret/008, secret/009], requires: [a]}
- {name: d, points: 30, testcases: [secret/010, secret/011, secret/012], aggregation: sum}
";

async fn world(slots: u32) -> World {
    let checked = Package {
        yaml: "name: Checked\nvalidation: custom\n",
        files: vec![(
            "output_validators/check.py",
            "9? take 700\njudge".to_owned(),
        )],
        ..Package::echo("checked", 12)
    };
    let subtasks = Package {
        yaml: "name: Subtasks\nproblem_format_version: 2025-09-gavel.1\ntype: scoring\n",
        files: vec![("scoring.yaml", SUBTASKS.to_owned())],
        ..Package::echo("subtasks", 12)
    };
    let plain = [("ten", 10), ("many", 64)].map(|(id, count)| Package::echo(id, count));
    let world = World::new(
        slots,
        &Vec::from_iter(plain.into_iter().chain([checked, subtasks])),
    );
    world.judge("ten", "sum").await;
    world
}

/// Returns the report and the wait for it in milliseconds.
async fn timed(world: &World, problem: &str, program: &str) -> (VerdictReport, u128) {
    let began = Instant::now();
    let report = world.judge(problem, program).await;
    assert_eq!(world.pool.report().busy, 0);
    (report, began.elapsed().as_millis())
}

#[actix::test]
async fn latency_equals_the_longest_chain_of_needed_runs() {
    tokio::time::pause();
    let world = world(32).await;
    for (problem, program, runs, ideal) in [
        ("ten", "sum\ntake 250", 10, 250),
        ("many", "sum\ntake 250", 64, 500),
        (
            "many",
            "sum\n30? take 900\n31? take 900\n60? take 900",
            64,
            900,
        ),
        (
            "many",
            "sum\n1? take 100\n2? take 200\n2? say 0\n3? gate never",
            2,
            200,
        ),
        // The judgement's own slot has the needless run.
        (
            "many",
            "sum\ntake 99\n2? take 99\n2? say 0\n33? gate never",
            2,
            198,
        ),
        ("checked", "sum\ntake 99\n2? take 99\n2? say 0", 2, 198),
    ] {
        let (report, waited) = timed(&world, problem, program).await;
        assert_eq!(report.runs.len(), runs, "{program}");
        assert!((ideal..ideal + 90).contains(&waited), "{program}: {waited}");
    }
}

#[actix::test]
async fn quick_testcases_stay_in_one_sandbox() {
    tokio::time::pause();
    let world = world(32).await;
    timed(&world, "many", "sum\ntake 1").await;
    assert!(world.script.count("destroy") < 10);
    assert_eq!(world.script.count("cancel"), 0);
}

#[actix::test]
async fn unneeded_runs_are_cancelled_while_an_earlier_run_continues() {
    tokio::time::pause();
    let world = world(32).await;
    let never = String::from_iter((3..=10).map(|it| format!("\n{it}? gate never")));
    let id = world.submit(
        "ten",
        &format!("sum\n1? take 900\n1? exit 1\n2? take 200\n2? say 0{never}"),
    );
    for busy in [10, 1] {
        sleep(Duration::from_millis(150)).await;
        assert_eq!(world.pool.report().busy, busy);
    }
    assert_eq!(world.verdict(id).await.verdict, Verdict::Rte);
}

#[actix::test]
async fn a_waiting_job_gets_a_slot_and_memory_at_once() {
    tokio::time::pause();
    let world = world(32).await;
    let slow = world.submit("many", "sum\ntake 900");
    sleep(Duration::from_millis(105)).await;
    assert_eq!(world.pool.report().busy, 32);
    let began = Instant::now();
    let lease = world.pool.lease(Urgency::Foreground).await.unwrap();
    assert_eq!(world.pool.report().busy, 32, "only one helper has stopped");
    drop((lease.reserve_memory(4 << 30).await, lease));
    assert_eq!(world.judge("ten", "sum").await.verdict, Verdict::Ac);
    assert!(began.elapsed() < INTERVAL / 2);
    assert_eq!(world.verdict(slow).await.runs.len(), 64);
}

#[actix::test]
async fn helpers_never_make_programs_share_a_core() {
    tokio::time::pause();
    let world = world(6).await;
    world
        .env
        .pools
        .host()
        .set_cpus(Cores::from_cpu_lists(["0-1", "2-3", "4-5"]), 6);
    world.submit("many", "sum\ntake 900");
    let mut leases = Vec::new();
    for busy in [3, 3, 3, 4] {
        sleep(Duration::from_millis(100)).await;
        assert_eq!(world.pool.report().busy, busy);
        leases.push(world.pool.lease(Urgency::Foreground).await.unwrap());
    }
    let cores = Vec::from_iter(leases.iter().map(|it| it.slot().cpu / 2));
    assert_eq!(cores[..2], [2, 1]);
}

#[actix::test]
async fn the_testcases_of_a_failed_helper_are_judged() {
    tokio::time::pause();
    let world = world(32).await;
    *world.script.breaks.lock() = 3;
    let (report, _) = timed(&world, "ten", "sum\n5? break\ntake 100").await;
    assert_eq!((report.verdict, report.runs.len()), (Verdict::Ac, 10));
    assert_eq!(report.provenance.unwrap().attempt, 1);
}

#[actix::test]
async fn runs_after_a_group_rejected_by_its_grader_are_discarded() {
    tokio::time::pause();
    let files = [
        ("output_validators/check.py", "judge\n3? exit 1"),
        ("graders/grade.py", "say WA 0"),
        ("data/secret/a/testdata.yaml", "grading: custom\n"),
        ("data/secret/a/1.in", "1"),
        ("data/secret/a/1.ans", "1"),
        ("data/secret/a/2.in", "2"),
        ("data/secret/a/2.ans", "2"),
        ("data/secret/b/3.in", "3"),
        ("data/secret/b/3.ans", "3"),
    ];
    for slots in [1, 4] {
        let graded = Package {
            yaml: "name: Graded\ntype: scoring\nvalidation: custom\n",
            files: Vec::from_iter(files.map(|(path, text)| (path, text.to_owned()))),
            ..Package::echo("graded", 0)
        };
        let world = World::new(slots, &[graded]);
        let report = world.judge("graded", "sum\ntake 200\n2? take 300").await;
        assert_eq!((report.verdict, report.runs.len()), (Verdict::Wa, 2));
    }
}

/// Returns a program whose time and result on each testcase follow from the seed.
fn random_program(seed: u8) -> String {
    let random = blake3::hash(&[seed]);
    let lines = random.as_bytes().chunks(2).zip(1..).map(|(bytes, input)| {
        let failures = ["say 0", "exit 1", "cpu 5000", "cpu 1050"];
        let result = failures
            .get(usize::from(bytes[1] % 24))
            .unwrap_or(&"exit 0");
        format!(
            "{input}? take {}\n{input}? {result}\n",
            bytes[0].saturating_sub(80)
        )
    });
    String::from_iter(lines) + "sum"
}

#[actix::test]
async fn parallel_judging_under_contention_gives_the_same_results_as_one_slot() {
    tokio::time::pause();
    let mut results = Vec::new();
    for slots in [1, 4, 32] {
        let world = world(slots).await;
        let mut ids = Vec::new();
        for seed in 0..45 {
            let problem = ["many", "checked", "subtasks"][usize::from(seed % 3)];
            ids.push(world.submit(problem, &random_program(seed)));
            sleep(Duration::from_millis(u64::from(seed % 7) * 70)).await;
        }
        for (seed, id) in ids.into_iter().enumerate() {
            let report = world.verdict(id).await;
            results.push((report.score, report.message, report.runs, world.story(id)));
            assert_eq!(
                results.last(),
                results.get(seed),
                "seed {seed} on {slots} slots"
            );
        }
    }
}
