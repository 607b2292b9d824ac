//! Maps the message of a warning to the stable name of its lint rule.

/// Returns the rule code for a loader warning by matching its text. Keep this table in sync with
/// the messages.
pub(super) fn rule_of(message: &str) -> &'static str {
    const RULES: [(&str, &str); 43] = [
        ("Windows line endings", "line_endings"),
        ("is ignored because of its name", "file_name"),
        ("gives a key twice", "duplicate_key"),
        ("is UTF-16", "encoding"),
        ("byte-order mark", "byte_order_mark"),
        ("uses legacy grading", "other_format"),
        ("both pass-fail and scoring", "type"),
        ("the format expects a single value", "other_format"),
        ("is not a valid constant name", "constant_name"),
        ("is not below sample or secret", "other_format"),
        ("unknown key", "unknown_key"),
        ("unknown word", "unknown_word"),
        ("dangling symbolic link", "dangling_link"),
        ("is not UTF-8", "encoding"),
        ("a name that is not UTF-8", "file_name"),
        ("has no input file", "missing_input"),
        ("is missing", "missing"),
        ("contains no testcase", "missing_testcase"),
        ("contains no statement", "missing_statement"),
        ("requires format 2025-09", "other_format"),
        ("is not a key of this format", "other_format"),
        ("should be named", "other_format"),
        ("should be written as", "other_format"),
        ("validation is a map", "other_format"),
        ("names a program of a DOMjudge server", "foreign_program"),
        ("is not a program", "no_program"),
        ("is not in a verdict directory", "no_program"),
        ("is not in a language directory", "include"),
        ("is neither data/sample nor data/secret", "unknown_entry"),
        ("a different time limit", "time_limit"),
        ("sets no time limit", "time_limit"),
        ("is not used, as validation is default", "unused_validator"),
        ("there is no output validator", "unknown_validator"),
        ("no submission matches", "unused_glob"),
        ("no testcase matches", "unused_glob"),
        ("contains both groups and testcases", "mixed_group"),
        ("ignore_sample below the root", "ignore_sample"),
        ("does not apply to", "unused_key"),
        ("has no effect", "unused_key"),
        ("is not a whole number", "value"),
        ("is less than 1", "value"),
        ("not valid JSON", "submissions_json"),
        ("not a JSON object", "submissions_json"),
    ];
    let found = RULES.iter().find(|(words, _)| message.contains(words));
    found.map_or("value", |(_, rule)| rule)
}
