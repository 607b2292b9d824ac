//! Packages of function problems for tests.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::packages::Package;

/// Writes a function problem without jury submissions, and returns its directory. Each testcase is
/// the text of its arguments and of its expected value. The first one is a sample.
pub(crate) fn package(
    dir: &Path,
    id: &str,
    signature: &Value,
    testcases: &[(String, String)],
) -> PathBuf {
    let package = Package::new(dir, id, 256);
    let root = dir.join(id);
    fs::remove_file(root.join("submissions/accepted/sum.py")).unwrap();
    fs::write(root.join(".timelimit"), "10\n").unwrap();
    fs::write(root.join("function.json"), signature.to_string()).unwrap();
    for (index, (arguments, expected)) in testcases.iter().enumerate() {
        let group = if index == 0 { "sample" } else { "secret" };
        package.testcase(&format!("{group}/{index}"), arguments, expected);
    }
    if testcases.len() == 1 {
        // The gate takes an empty directory for lost testcases.
        fs::remove_dir(root.join("data/secret")).unwrap();
    }
    root
}

/// Writes a problem whose function `sameValue(value)` must return its argument.
pub(crate) fn identity(dir: &Path, id: &str, of: &str, values: &[&str]) -> PathBuf {
    let parameters = json!([{"name": "value", "type": of}]);
    let signature = json!({"name": "sameValue", "parameters": parameters, "returns": of});
    let testcase = |value: &&str| (format!("[{value}]\n"), format!("{value}\n"));
    package(
        dir,
        id,
        &signature,
        &Vec::from_iter(values.iter().map(testcase)),
    )
}
