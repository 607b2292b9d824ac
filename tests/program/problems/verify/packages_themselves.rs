//! The checks of `gavel verify` on the package itself: its inputs, and text that has no effect.

use std::fs;

use serde_json::json;

use super::VerifyFixture;

impl VerifyFixture {
    fn write(&self, name: &str, content: &str) {
        let path = self.path().join("sum").join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }
}

#[test]
fn invalid_inputs_fail_and_validators_that_cannot_run_are_named() {
    let shop = VerifyFixture::new();
    let bounds = "import sys\nsys.exit('negative' if '-' in input() else 42)\n";
    shop.write("input_validators/bounds.py", bounds);
    shop.write("input_validators/broken.c", "int main(");
    shop.write("input_validators/format.ctd", "INT(1, 9) NEWLINE\n");
    let (code, lines, message) = shop.verify(&["sum"]);
    let summary = lines.last().unwrap();
    assert_eq!(
        (code, &summary["ok"]),
        (Some(1), &json!(false)),
        "{message}"
    );
    let reason = "exited with code 1 instead of 42: negative";
    assert_eq!(
        summary["margins"][0]["invalidInputs"],
        json!([{"testcase": "secret/02", "validator": "bounds.py", "reason": reason}])
    );
    let printed = shop.command(&["sum"]).output().unwrap().stdout;
    let printed = String::from_utf8(printed).unwrap();
    for part in [
        "FAIL sum/data/secret/02.in",
        "skip sum/input_validators/broken.c",
        "skip sum/input_validators/format.ctd",
    ] {
        assert!(printed.contains(part), "no {part:?} in {printed}");
    }
    let (code, _, message) = shop.verify(&["sum", "--skip-input-validators"]);
    assert_eq!(code, Some(0), "{message}");
}

#[test]
fn a_checker_that_accepts_everything_fails_unless_it_is_waived() {
    let shop = VerifyFixture::new();
    let settings = "name: Sum\nvalidation: custom\n";
    shop.write("problem.yaml", settings);
    shop.write("output_validators/check.py", "raise SystemExit(42)\n");
    let (code, lines, message) = shop.verify(&["sum"]);
    let summary = lines.last().unwrap();
    assert_eq!(code, Some(2), "{message}");
    assert_eq!(summary["ok"], false);
    let refusal = summary["broken"][0]["message"].as_str().unwrap();
    assert!(refusal.contains("accepts an empty output"), "{refusal}");
    let (code, _, message) = shop.verify(&["sum", "--waive", "output_validators"]);
    assert_eq!(code, Some(0), "{message}");
}

#[test]
fn unknown_keys_and_unmatched_expectations_are_reported() {
    let shop = VerifyFixture::new();
    shop.write("problem.yaml", "name: Sum\nlimits: {timelimit: 5}\n");
    shop.write("data/secret/testdata.yaml", "on_rejects: break\n");
    shop.write("submissions.json", r#"{"accepted/gone.py": {}}"#);
    let promises =
        "Accepted/sum.py: {permitted: [AC]}\naccepted/*: {secret/big: {permitted: [AC]}}\n";
    shop.write("submissions/submissions.yaml", promises);
    let (_, lines, message) = shop.verify(&["sum", "--ignore-leftovers"]);
    let warnings = lines.last().unwrap()["margins"][0]["warnings"].to_string();
    for part in [
        "limits.timelimit",
        "on_rejects",
        "gone.py",
        "Accepted/sum.py",
        "secret/big",
    ] {
        assert!(
            warnings.contains(part),
            "no {part:?} in {warnings} {message}"
        );
    }
}
