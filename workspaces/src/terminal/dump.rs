//! Renders a screen using only escape sequences that every terminal supports.

use std::sync::LazyLock;

use regex_lite::{Captures, Regex};

use super::filter::{Filter, Passed};

/// avt restores the cursor with DECRSPS, which xterm.js and tmux lack. It repeats characters with
/// REP, which the Linux console lacks.
static RARE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\x{90}1\$t(?<cursor>\d+;\d+);[^\x{9c}]*\x{9c}|(?<letter>.)\x1b\[(?<more>\d+)b")
        .expect("the pattern is valid")
});

pub(super) fn for_any_terminal(screen: &avt::Terminal) -> String {
    let dump = screen.dump().replace('\u{9b}', "\x1b[");
    let plain = RARE.replace_all(&dump, |found: &Captures<'_>| match found.name("cursor") {
        Some(cursor) => format!("\x1b[{}H", cursor.as_str()),
        None => found["letter"].repeat(1 + found["more"].parse().unwrap_or(0)),
    });
    let mut passed = Passed::default();
    Filter::default().feed(plain.as_bytes(), &mut passed);
    passed.text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_screen_dump_restores_the_screen_without_unportable_escape_sequences() {
        let shown = |text: &str| {
            let mut screen = avt::Terminal::with_scrollback(80, 24, None).unwrap();
            screen.feed(text);
            screen
        };
        for text in [
            "",
            "============ 界\x1b[1;38;2;1;2;3mx\x1b[7;9H",
            "shell\x1b[?1049h\x1b[3;20r\x1b[?25l\x1b[5;5Hvi",
        ] {
            let dump = for_any_terminal(&shown(text));
            assert!(!dump.contains(['$', 'b']), "{dump:?}");
            assert_eq!(shown(&dump).dump(), shown(text).dump());
        }
    }
}
