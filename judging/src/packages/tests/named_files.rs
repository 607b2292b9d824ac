//! The keys `input_file` and `output_file`.

use super::*;

fn load(yaml: &str) -> Result<ProblemPackage, PackageError> {
    Draft::minimal().file("problem.yaml", yaml).load()
}

#[test]
fn input_file_and_output_file_are_read_in_every_format() {
    for format in ["legacy", "2025-09"] {
        for (keys, input, output) in [
            ("input_file: a.in", Some("a.in"), None),
            ("output_file: 01", None, Some("01")),
            ("input_file: I\noutput_file: O", Some("I"), Some("O")),
        ] {
            let package = load(&format!("problem_format_version: {format}\n{keys}\n")).unwrap();
            assert_eq!(package.input_file.as_deref(), input);
            assert_eq!(package.output_file.as_deref(), output);
            let mut warnings = package.warnings.iter();
            assert!(!warnings.any(|it| it.message.contains("unknown key")));
        }
    }
}

#[test]
fn invalid_file_names_and_incompatible_problem_types_are_refused() {
    let long = format!("input_file: {}", "a".repeat(256));
    for (yaml, expected) in [
        ("input_file: ../a", "input_file must be a file name"),
        ("output_file: /etc/passwd", "output_file must be a file"),
        ("output_file: ..", "output_file must be a file name"),
        ("output_file: ''", "output_file must be a file name"),
        ("input_file: [a]", "input_file must be text"),
        (&long, "at most 255"),
        ("input_file: a\noutput_file: a", "must differ"),
        ("input_file: a\ntype: interactive", "cannot be used"),
        ("input_file: a\nvalidation: custom interactive", "cannot be"),
        ("output_file: a\ntype: submit-answer", "cannot be used"),
        ("output_file: a\nlimits: {output: 241}", "need 241 MiB"),
    ] {
        let message = load(yaml).unwrap_err().to_string();
        assert!(message.contains(expected), "{yaml}: {message}");
    }
    let clash = Draft::minimal()
        .file("problem.yaml", "output_file: a\n")
        .file("data/secret/1.files/a/b", "");
    let message = clash.load().unwrap_err().to_string();
    assert!(message.contains("data/secret/1.files/a/b"), "{message}");
}
