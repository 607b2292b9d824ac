//! Workspace terminals. The baseline is the same shell on a bare PTY behind a bare WebSocket.

use std::io;
use std::os::fd::OwnedFd;
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use rustix::pty::{OpenptFlags, ioctl_tiocgptpeer, openpt, unlockpt};
use tokio::io::unix::AsyncFd;
use tokio::time::{sleep, timeout};

use super::fixture::{Fixture, figure, keys, prompt, tree_mib};
use crate::children::Server;
use crate::figures::{Output, median, percentile};
use crate::idle::{cpu_ms, resident_mib};
use crate::ws_load::Socket;

/// 100 kB a second, in ten writes.
const CHATTER: &str =
    "perl -e '$|=1; $t=(\"x\"x78 .\"\\n\")x125; print $t until select $a,$a,$a,.1'\n";

/// The baseline's shells, then Gavel's.
type Shells = [Vec<(Socket, String)>; 2];

/// Starts a shell for the bare server. The shell exits when the PTY master is closed.
pub(crate) fn bare_shell() -> io::Result<AsyncFd<OwnedFd>> {
    let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC;
    let master = openpt(flags)?;
    unlockpt(&master)?;
    rustix::io::ioctl_fionbio(&master, true)?;
    let side = || ioctl_tiocgptpeer(&master, flags);
    let mut shell = std::process::Command::new("setsid");
    shell.args(["--ctty", "bash", "--norc"]).envs([
        ("PS1", "bare $ "),
        ("TERM", "xterm-256color"),
        ("LANG", "C.UTF-8"),
        ("HISTFILE", ""),
    ]);
    shell
        .stdin(side()?)
        .stdout(side()?)
        .stderr(side()?)
        .spawn()?;
    sandboxes::workspace::register_pty_master(master)
}

pub(super) async fn run(fixture: &Fixture, output: &mut Output) -> anyhow::Result<()> {
    let bare = Server::bare()?;
    let mut shells = Shells::default();
    let pids = [bare.pid(), fixture.gavel.pid()];
    let idle = 20 / output.divisor;
    let all = 100 / output.divisor;
    open(fixture, &bare, &mut shells, 1).await?;
    let before = pids.map(tree_mib);
    let [mut baseline, mut ours] = open(fixture, &bare, &mut shells, idle).await?;
    output.show(
        &figure(
            "create to first prompt",
            "ms",
            median(&mut baseline),
            median(&mut ours),
        )
        .with_p99(percentile(&mut ours, 0.99)),
    )?;
    let [baseline, ours] = [0, 1].map(|at| (tree_mib(pids[at]) - before[at]) / f64::from(idle));
    output.show(&figure(
        format!("{idle} idle shells, memory each"),
        "MiB",
        baseline,
        ours,
    ))?;

    let [mut baseline, mut ours] = echoes(&mut shells, 100 / output.divisor).await?;
    for (name, part) in [("p50", 0.5), ("p99", 0.99)] {
        output.show(&figure(
            format!("keystroke to echo, {name}"),
            "us",
            percentile(&mut baseline, part),
            percentile(&mut ours, part),
        ))?;
    }

    open(fixture, &bare, &mut shells, all - idle - 1).await?;
    let [baseline, ours] = shells;
    let span = Duration::from_secs(10) / output.divisor;
    let baseline = chatter(baseline, pids[0], span).await?;
    let ours = chatter(ours, pids[1], span).await?;
    for (at, (name, unit)) in [
        ("each arrives", "kB/s"),
        ("server's CPU", "%"),
        ("server's memory", "MiB"),
    ]
    .into_iter()
    .enumerate()
    {
        output.show(&figure(
            format!("{all} at 100 kB/s, {name}"),
            unit,
            baseline[at],
            ours[at],
        ))?;
    }
    Ok(())
}

/// Opens shells and measures the milliseconds to each prompt.
async fn open(
    fixture: &Fixture,
    bare: &Server,
    shells: &mut Shells,
    count: u32,
) -> anyhow::Result<[Vec<f64>; 2]> {
    let mut times = [Vec::new(), Vec::new()];
    for _ in 0..count {
        let began = Instant::now();
        let mut socket = Socket::open(bare.address, None).await?;
        socket.send("").await?;
        prompt(&mut socket).await?;
        times[0].push(began.elapsed().as_secs_f64() * 1e3);
        shells[0].push((socket, String::new()));
        let began = Instant::now();
        shells[1].push(fixture.shell().await?);
        times[1].push(began.elapsed().as_secs_f64() * 1e3);
        // Give the server time to prepare the next spare.
        sleep(Duration::from_millis(120)).await;
    }
    Ok(times)
}

pub(super) async fn press((socket, id): &mut (Socket, String), text: &str) -> anyhow::Result<()> {
    for piece in text.as_bytes().chunks(8).map(String::from_utf8_lossy) {
        socket
            .send(&if id.is_empty() {
                piece.into_owned()
            } else {
                keys(id, &piece)
            })
            .await?;
    }
    Ok(())
}

/// Measures echo latency in microseconds, alternating between the servers, in lines of fifty
/// keystrokes.
async fn echoes(shells: &mut Shells, lines: u32) -> anyhow::Result<[Vec<f64>; 2]> {
    let mut times = [Vec::new(), Vec::new()];
    for key in 0..=lines * 50 {
        for (shell, times) in shells.iter_mut().map(|it| &mut it[0]).zip(&mut times) {
            if key % 50 == 0 {
                press(shell, "a\x15").await?;
                while let Ok(text) = timeout(Duration::from_millis(20), shell.0.text()).await {
                    text?;
                }
                continue;
            }
            sleep(Duration::from_micros(1)).await;
            let began = Instant::now();
            press(shell, "a").await?;
            shell.0.text().await?;
            times.push(began.elapsed().as_secs_f64() * 1e6);
        }
    }
    Ok(times)
}

async fn chatter(
    mut shells: Vec<(Socket, String)>,
    server: u32,
    span: Duration,
) -> anyhow::Result<[f64; 3]> {
    try_join_all(shells.iter_mut().map(|it| press(it, CHATTER))).await?;
    let before = cpu_ms(server)?;
    let end = tokio::time::Instant::now() + span;
    let read = try_join_all(shells.iter_mut().map(async |(socket, _)| {
        let mut letters = 0;
        while let Ok(text) = tokio::time::timeout_at(end, socket.text()).await {
            letters += text?.bytes().filter(|it| *it == b'x').count();
        }
        anyhow::Ok(letters as f64 * 80.0 / 78.0)
    }))
    .await?;
    let millis = span.as_secs_f64() * 1e3;
    Ok([
        read.iter().sum::<f64>() / read.len() as f64 / millis,
        (cpu_ms(server)? - before).max(10.0) * 100.0 / millis,
        resident_mib(server)?,
    ])
}
