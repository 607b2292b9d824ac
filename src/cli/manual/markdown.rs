//! Renders the definitions of all commands as Markdown, for `docs/reference/commands.md`.

use clap::{Arg, Command};

/// The variables of the options that every client command has. These are listed only once.
const CONNECTION_VARIABLES: [&str; 3] = ["GAVEL_URL", "GAVEL_USER", "GAVEL_KEY_FILE"];

/// Returns an overview and a section for each visible command.
pub(super) fn render(mut root: Command) -> String {
    root.build();
    let mut text = "\n## Overview\n\n| Command | Purpose |\n|---|---|\n".to_owned();
    for command in subcommands(&root) {
        let name = command.get_name();
        let about = plain(command.get_about());
        text += &format!("| [`gavel {name}`](#gavel-{name}) | {about} |\n");
    }
    if let Some(client) = root.find_subcommand("submit") {
        text += "\n## Connection options\n";
        text += &table(client.get_arguments().filter(|it| is_for_connection(it)));
    }
    text.extend(subcommands(&root).map(|command| section(command, &root, "##")));
    text
}

fn subcommands(command: &Command) -> impl Iterator<Item = &Command> {
    let all = command.get_subcommands();
    all.filter(|it| !it.is_hide_set() && it.get_name() != "help")
}

fn is_for_connection(arg: &Arg) -> bool {
    let variable = arg.get_env().and_then(|it| it.to_str());
    variable.is_some_and(|it| CONNECTION_VARIABLES.contains(&it))
}

/// Describes a command and its subcommands. A global option is listed where it is declared.
fn section(command: &Command, parent: &Command, level: &str) -> String {
    let name = command.get_bin_name().unwrap_or_default();
    let about = plain(command.get_long_about().or(command.get_about()));
    let mut text = format!("\n{level} {name}\n\n{about}.");
    if command.get_arguments().any(is_for_connection) {
        text += " It takes the [connection options](#connection-options).";
    }
    text.push('\n');
    let is_inherited =
        |arg: &Arg| arg.is_global_set() && parent.get_arguments().any(|it| it == arg);
    text += &table(command.get_arguments().filter(|arg| {
        let is_built_in = matches!(arg.get_short(), Some('h' | 'V'));
        !(is_built_in || arg.is_hide_set() || is_for_connection(arg) || is_inherited(arg))
    }));
    text.extend(subcommands(command).map(|inner| section(inner, command, &format!("{level}#"))));
    text
}

fn table<'a>(args: impl Iterator<Item = &'a Arg>) -> String {
    let rows: String = args.map(row).collect();
    if rows.is_empty() {
        return rows;
    }
    format!("\n| Argument | Meaning |\n|---|---|\n{rows}")
}

fn row(arg: &Arg) -> String {
    let short = arg.get_short().map(|it| format!("`-{it}`, "));
    let mut messages = vec![plain(arg.get_long_help().or(arg.get_help()))];
    let mut list = |label: &str, items: Vec<&str>| {
        if !items.is_empty() {
            messages.push(format!("{label}: `{}`", items.join("`, `")));
        }
    };
    if arg.get_action().takes_values() {
        let values = arg.get_possible_values();
        list("Values", values.iter().map(|it| it.get_name()).collect());
    }
    if arg.get_action().takes_values() && !arg.is_hide_default_value_set() {
        let defaults = arg.get_default_values().iter();
        list("Default", defaults.filter_map(|it| it.to_str()).collect());
    }
    let variable = arg.get_env().and_then(|it| it.to_str());
    list("Variable", Vec::from_iter(variable));
    if arg.is_required_set() && !arg.is_positional() {
        messages.push("Required".to_owned());
    }
    messages.retain(|it| !it.is_empty());
    let cells = [
        format!("{}`{arg}`", short.unwrap_or_default()),
        messages.join(". "),
    ];
    format!(
        "| {} |\n",
        cells.map(|it| it.replace('|', "\\|")).join(" | ")
    )
}

/// Returns a help text as one line without its final full stop.
fn plain(help: Option<&clap::builder::StyledStr>) -> String {
    let text = help.map(ToString::to_string).unwrap_or_default();
    Vec::from_iter(text.trim_end_matches('.').split_whitespace()).join(" ")
}
