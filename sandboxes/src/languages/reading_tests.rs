//! Tests of how errors in language definitions are reported.

use super::*;
use crate::languages::toy::toy;

fn check(change: impl Fn(&str) -> String, expected: &[&str]) {
    let errors: Vec<String> = match read("toy.toml", &change(&toy("toy", "toy"))) {
        Ok(_) => Vec::new(),
        Err(errors) => errors.iter().map(ToString::to_string).collect(),
    };
    assert_eq!(errors, expected);
}

#[test]
fn minimal_definition_is_accepted() {
    check(str::to_owned, &[]);
}

#[test]
fn reports_all_errors_at_once() {
    check(
        |good| {
            good.replace("id = \"toy\"", "id = 5")
                .replace("name = \"Toy\"\n", "speed = 3\n")
                .replace("\"file\"", "\"dir\"")
        },
        &[
            "toy.toml: id: invalid type: integer `5`, expected a string",
            "toy.toml: name: missing",
            "toy.toml: entry: unknown variant `dir`, expected one of `none`, `file`, `class`",
            "toy.toml: speed: no such key",
        ],
    );
}

#[test]
fn reports_unknown_placeholders_and_bad_values() {
    check(
        |good| {
            good.replace("{entry}", "{class}")
                .replace("\"/usr/bin/toy\"", "\"toy\"")
                .replace("[\"toy\"]", "[\".toy\"]")
                + "\n[amounts]\nheap = { at_least_mib = 5, at_most_mib = 2 }\n"
        },
        &[
            "toy.toml: extensions: \".toy\": write it without dots",
            "toy.toml: programs.toy: \".toy\" is not absolute",
            "toy.toml: amounts.heap: the name must end in _mib, _kib or _bytes",
            "toy.toml: amounts.heap: needs 0 <= at_least_mib <= at_most_mib and of_memory >= 0",
            "toy.toml: run.args: unknown placeholder {class}",
        ],
    );
}

#[test]
fn errors_in_prepare_steps_are_reported() {
    let prepare = |name: &str, used: &str| {
        format!(
            "\n[[prepare]]\nname = \"{name}\"\nlists.{name} = [\"{{{used}}}\"]\ncommands = [[\"{{toy}}\", \"{{out}}\"]]\n"
        )
    };
    let uses = |good: &str| good.replace("\"{entry}\"", "\"{entry}\", \"{words}\"");
    check(|good| uses(good) + &prepare("words", "prepared"), &[]);
    check(
        |good| good.to_owned() + &prepare("toy", "word"),
        &[
            "toy.toml: prepare.lists: \"toy\" is taken",
            "toy.toml: prepare.lists: unknown placeholder {word}",
        ],
    );
    check(uses, &["toy.toml: run.args: unknown placeholder {words}"]);
}

#[test]
fn names_the_line_of_a_syntax_error() {
    let errors = read("toy.toml", "id = \"x\"\nname = \n").unwrap_err();
    assert!(
        errors[0].to_string().starts_with("toy.toml: line 2: "),
        "{}",
        errors[0]
    );
}

fn read(file: &str, text: &str) -> Result<Language, Vec<DefinitionError>> {
    super::read(Parsed::new(file, text).map_err(|error| vec![error])?)
}
