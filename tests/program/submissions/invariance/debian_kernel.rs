//! The memory programs get their verdicts on Debian's own kernel with its default settings, in an
//! emulated machine. That machine has no compiler, so a Bash script starts each program.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use serde_json::Value;

use super::{problems, programs};
use crate::common::server::GAVEL;

#[test]
fn memory_programs_keep_their_verdicts() {
    let all = programs();
    let chosen = Vec::from_iter(all.programs.iter().filter(|program| program.memory));
    let problems = problems::write();
    let built = tempfile::tempdir().unwrap();
    fs::set_permissions(&built, fs::Permissions::from_mode(0o755)).unwrap();
    let mut script = "cat /sys/kernel/mm/transparent_hugepage/enabled\n".to_owned();
    for program in &chosen {
        let name = &program.name;
        let binary = built.path().join(name);
        let source = binary.with_extension("cpp");
        fs::write(&source, all.preludes["cpp"].clone() + &program.source).unwrap();
        let mut compiler = Command::new("g++");
        compiler.args(["-O2", "-static", "-w", "-o"]);
        assert!(
            compiler
                .args([&binary, &source])
                .status()
                .unwrap()
                .success()
        );
        fs::write(
            binary.with_extension("sh"),
            format!("exec /usr/lib/built/{name}\n"),
        )
        .unwrap();
        let problem = program.problem.as_ref().unwrap();
        script += &format!(
            "echo {name} $(gavel judge --json --time-limit 30s /problems/{problem} \
             /usr/lib/built/{name}.sh | tail -n 1)\n"
        );
    }
    let output = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/deploy/vm/run"))
        .args(["--file", &format!("{GAVEL}:/bin/gavel")])
        .args(["--file", "/usr/bin/bash:/usr/bin/bash"])
        .args([
            "--file",
            &format!("{}:/usr/lib/built", built.path().display()),
        ])
        .args([
            "--file",
            &format!("{}:/problems", problems.path().display()),
        ])
        .args(["--env", "GAVEL_LANGUAGES_ONLY=bash", "--memory", "3072"])
        .args(["--deadline", "900", "--", "sh", "-f", "-c", &script])
        .output()
        .unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{output:?}");
    println!("Huge pages: {}", printed.lines().next().unwrap());
    for program in chosen {
        let prefix = format!("{} ", program.name);
        let line = printed.lines().find_map(|line| line.strip_prefix(&prefix));
        let judged: Value = serde_json::from_str(line.expect(&printed)).expect(&printed);
        assert_eq!(judged["verdict"], program.verdict, "{prefix}{judged}");
        let mib = judged["runs"][0]["memoryBytes"].as_u64().unwrap() >> 20;
        assert!(
            program.max_mib.is_none_or(|max| mib <= max),
            "{prefix}{judged}"
        );
    }
}
