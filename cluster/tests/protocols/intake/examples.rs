//! Runs the example producers with their real client libraries, which `deploy/examples/prepare`
//! installs.

use std::path::{Path, PathBuf};
use std::process::Output;

use cluster::intake::acceptor::{AcceptedRequest, IntakeRefusal};
use cluster::intake::{Code, ProblemDetails};
use judging::submissions::Priority;
use tokio::process::Command;

use super::fixture::{self, Fixture, Script, verdict};

fn top() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .parent()
        .unwrap()
        .to_owned()
}

/// Returns the command of each example, as `prepare` prints it.
async fn commands() -> Vec<String> {
    let prepared = Command::new("deploy/examples/prepare")
        .current_dir(top())
        .output()
        .await
        .unwrap();
    assert!(
        prepared.status.success(),
        "{}",
        String::from_utf8_lossy(&prepared.stderr)
    );
    let lines = String::from_utf8(prepared.stdout).unwrap();
    let commands: Vec<String> = lines
        .lines()
        .filter(|line| line.contains("hello.py"))
        .map(ToOwned::to_owned)
        .collect();
    assert_eq!(commands.len(), 6, "{lines}");
    commands
}

async fn run(command: &str, exchange: &str) -> Output {
    let mut words = command.split(' ');
    Command::new(words.next().unwrap())
        .args(words)
        .current_dir(top())
        .env("AMQP_URL", fixture::url())
        .env("GAVEL_INTAKE", exchange)
        .kill_on_drop(true)
        .output()
        .await
        .unwrap()
}

#[tokio::test]
async fn each_example_gets_its_verdict() {
    let script = Script::of(|request, _| {
        Ok(AcceptedRequest {
            verdict: Some(verdict(request.id)),
            ..fixture::taken()
        })
    });
    let fixture = Fixture::new(script).await;
    let source =
        std::fs::read(top().join("testdata/problems/hello/submissions/accepted/hello.py")).unwrap();
    for (number, command) in commands().await.iter().enumerate() {
        let output = run(command, &fixture.topology.intake_exchange()).await;
        assert!(output.status.success(), "{command}: {output:?}");
        assert_eq!(
            String::from_utf8_lossy(&output.stdout).trim(),
            "AC",
            "{command}"
        );
        let requests = fixture.requests();
        assert_eq!(requests.len(), number + 1, "{command}");
        let request = requests[number].clone();
        let tenant = if command.contains("amqp_publish") {
            "anonymous"
        } else {
            fixture.user.as_str()
        };
        assert_eq!(
            (request.tenant.as_str(), request.priority),
            (tenant, Priority::Normal),
            "{command}"
        );
        let files = fixture::submission(&request).source.into_files("main.py");
        assert_eq!((files.len(), &files[0].content), (1, &source), "{command}");
    }
    fixture.end(0, 0).await;
}

#[tokio::test]
async fn each_example_client_reports_a_rejection() {
    let script = Script::of(|_, _| {
        Err(IntakeRefusal::Never(ProblemDetails::new(
            Code::UnknownProblem,
            "there is no problem like that",
        )))
    });
    let fixture = Fixture::new(script).await;
    let commands = commands().await;
    for command in &commands {
        let output = run(command, &fixture.topology.intake_exchange()).await;
        let message = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(1), "{command}: {output:?}");
        assert!(
            message.contains("there is no problem like that"),
            "{command}: {message}"
        );
        fixture.parked().await;
    }
    fixture.end(0, 0).await;
}

/// Clients with publisher confirms fail immediately if the message is unroutable.
#[tokio::test]
async fn example_clients_with_confirms_fail_on_an_unroutable_message() {
    let fixture = Fixture::new(Script::default()).await;
    for command in commands()
        .await
        .iter()
        .filter(|command| !command.contains("amqp_publish"))
    {
        // This exchange exists, but has no binding for these routing keys.
        let output = run(command, &fixture.topology.wake_exchange()).await;
        assert_eq!(output.status.code(), Some(1), "{command}: {output:?}");
        let message = String::from_utf8_lossy(&output.stderr);
        assert!(
            !message.contains("minute") && !message.contains("Timeout"),
            "{command}: {message}"
        );
    }
    fixture.end(0, 0).await;
}
