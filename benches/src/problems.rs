//! The problem package the benches submit to.

use std::path::Path;

use anyhow::Context;

/// The problem's id.
pub(super) const SUM: &str = "benchsum";

/// An accepted solution in C.
pub(super) const SUM_SOURCE: &str = "#include <stdio.h>\n\nint main(void) {\n    long a, b;\n    if (scanf(\"%ld %ld\", &a, &b) != 2)\n        return 1;\n    printf(\"%ld\\n\", a + b);\n    return 0;\n}\n";

/// The number of testcases.
pub(super) const SUM_TESTCASES: usize = 10;

/// The memory limit.
pub(super) const MEMORY_MIB: u64 = 256;

/// Settings under which nothing is refused.
pub(super) const OPEN_ADMISSION: &[&str] = &[
    "admission.user_bucket.burst=1000000000",
    "admission.user_bucket.refill_per_second=1000000000",
    "admission.shedding.high_water=1000000000",
    "admission.shedding.low_water=500000000",
];

/// Writes the package below `dir`.
pub(super) fn write_sum(dir: &Path) -> anyhow::Result<()> {
    write(dir, SUM, SUM_TESTCASES)
}

/// Writes the same problem with another id and number of testcases.
pub(super) fn write(dir: &Path, id: &str, testcases: usize) -> anyhow::Result<()> {
    write_cases(dir, id, 1, (1..=testcases).map(sum_case))
}

/// The input and the answer of the testcase with this number.
pub(super) fn sum_case(case: usize) -> (String, String) {
    (format!("{case} {}\n", case * 7), format!("{}\n", case * 8))
}

/// Writes a problem with the given time limit, inputs and answers.
pub(super) fn write_cases(
    dir: &Path,
    id: &str,
    seconds: u32,
    cases: impl Iterator<Item = (String, String)>,
) -> anyhow::Result<()> {
    let root = dir.join(id);
    let secret = root.join("data/secret");
    std::fs::create_dir_all(&secret).context("failed to write the bench's problem")?;
    std::fs::write(
        root.join("problem.yaml"),
        format!("name: Sum for benches\nlimits:\n  memory: {MEMORY_MIB}\n"),
    )?;
    std::fs::write(root.join(".timelimit"), format!("{seconds}\n"))?;
    for (case, (input, answer)) in (1..).zip(cases) {
        std::fs::write(secret.join(format!("{case:02}.in")), input)?;
        std::fs::write(secret.join(format!("{case:02}.ans")), answer)?;
    }
    Ok(())
}
