//! Filters terminal output so that only sequences that draw on the screen pass. It drops titles,
//! clipboard access, links, images and window changes. It also drops queries, to which a viewer's
//! terminal would reply with input. The parser states are those of a DEC terminal.
//!
//! **Invariants:** the output consists of complete characters and sequences. Memory use is bounded
//! for any input.

use std::collections::BTreeSet;

/// The private modes that the screen emulator supports.
const OF_SCREEN: [u16; 9] = [1, 6, 7, 25, 47, 1047, 1048, 1049, 2004];
const OF_MOUSE: [u16; 4] = [1000, 1002, 1003, 1006];
const LONGEST: usize = 96;
/// The cap on numeric parameters. It exceeds the width of any screen, so more would only cost time.
const HIGHEST: u16 = 512;

#[derive(Clone, Copy, Default, PartialEq)]
enum State {
    #[default]
    Ground,
    Escape,
    Control,
    /// An OSC sequence, which BEL also terminates.
    Command,
    /// DCS, SOS, PM, APC.
    String,
}

#[derive(Default)]
pub(super) struct Filter {
    state: State,
    sequence: String,
    /// The bytes of an incomplete UTF-8 character.
    rest: Vec<u8>,
    pub(super) mouse: BTreeSet<u16>,
}

#[derive(Default)]
pub(super) struct Passed {
    pub(super) text: String,
    pub(super) rang: bool,
    pub(super) asks_position: bool,
    pub(super) asks_identity: bool,
}

impl Filter {
    pub(super) fn feed(&mut self, bytes: &[u8], out: &mut Passed) {
        let bytes = [&std::mem::take(&mut self.rest), bytes].concat();
        for chunk in bytes.utf8_chunks() {
            if !self.rest.is_empty() {
                self.take(char::REPLACEMENT_CHARACTER, out);
            }
            chunk.valid().chars().for_each(|it| self.take(it, out));
            self.rest = chunk.invalid().to_vec();
        }
    }

    fn take(&mut self, letter: char, out: &mut Passed) {
        match (self.state, letter) {
            (State::Ground, ' '..='~' | '\u{a0}'..)
            | (State::Ground | State::Escape | State::Control, '\x08'..='\x0f') => {
                out.text.push(letter)
            }
            (State::Ground, '\x07') if !out.rang => {
                out.rang = true;
                out.text.push(letter);
            }
            (_, '\x1b') => {
                self.state = State::Escape;
                self.sequence.clear();
            }
            (_, '\x18' | '\x1a' | '\u{9c}') | (State::Command, '\x07') => {
                self.state = State::Ground
            }
            (State::Ground, '\u{9d}') => self.state = State::Command,
            (State::Escape, ' '..='/') | (State::Control, ' '..='?') => self
                .sequence
                .extend((self.sequence.len() < LONGEST).then_some(letter)),
            (State::Escape, '0'..) => self.state = self.escape(letter, out),
            (State::Control, '@'..) => {
                self.state = State::Ground;
                if self.sequence.len() < LONGEST {
                    self.control(letter, out);
                }
            }
            _ => {}
        }
    }

    fn escape(&mut self, last: char, out: &mut Passed) -> State {
        match (self.sequence.as_str(), last) {
            ("", '[') => return State::Control,
            ("", ']') => return State::Command,
            ("", 'P' | 'X' | '^' | '_' | 'k') => return State::String,
            // A full reset would also wipe what the viewer's terminal held before.
            ("", 'c') => out.text += "\x1b[?1049l\x1b[!p\x1b[?7h\x1b[H\x1b[2J",
            ("", '7' | '8' | 'D' | 'E' | 'H' | 'M' | '=' | '>') | ("(" | ")", '0' | 'B') => {
                out.text += &format!("\x1b{}{last}", self.sequence)
            }
            _ => {}
        }
        State::Ground
    }

    fn control(&mut self, last: char, out: &mut Passed) {
        let sequence = self.sequence.as_str();
        let is_plain = sequence.bytes().all(|it| (b'0'..=b';').contains(&it));
        match (sequence, last) {
            ("6", 'n') => out.asks_position = true,
            ("" | "0", 'c') => out.asks_identity = true,
            ("" | "0" | "1" | "2", 'J') | ("!", 'p') | ("4", 'h' | 'l') => {
                out.text += &format!("\x1b[{sequence}{last}")
            }
            (_, 'm') if is_plain => out.text.extend(["\x1b[", sequence, "m"]),
            (_, 'h' | 'l') if sequence.starts_with('?') => {
                for mode in sequence[1..].split(';').filter_map(|it| it.parse().ok()) {
                    match (OF_MOUSE.contains(&mode), last) {
                        (true, 'h') => drop(self.mouse.insert(mode)),
                        (true, _) => drop(self.mouse.remove(&mode)),
                        _ if OF_SCREEN.contains(&mode) => {}
                        _ => continue,
                    }
                    out.text += &format!("\x1b[?{mode}{last}");
                }
            }
            _ if is_plain && "@ABCDEFGHIKLMPSTXZ`abdefgrsu".contains(last) => {
                let bound = |it: &str| {
                    if it.is_empty() {
                        String::new()
                    } else {
                        it.parse().unwrap_or(HIGHEST).min(HIGHEST).to_string()
                    }
                };
                out.text += &format!(
                    "\x1b[{}{last}",
                    Vec::from_iter(sequence.split(';').take(2).map(bound)).join(";")
                );
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks the filter's output with the input split into chunks of every size.
    fn check(input: &[u8], expected: &str) {
        for size in 1..=input.len() {
            let mut filter = Filter::default();
            let mut out = Passed::default();
            input
                .chunks(size)
                .for_each(|piece| filter.feed(piece, &mut out));
            assert_eq!(
                (out.text.as_str(), out.rang),
                (expected, expected.contains('\x07')),
                "by {size}"
            );
        }
    }

    #[test]
    fn drawing_sequences_pass_the_filter() {
        let text = "ä🎈\r\n\x1b[1;38:2::1:2:3m\x1b[3;4H\x1b[K\x1b[?1049h\x1b(0q\x1b7\x07";
        check(text.as_bytes(), text);
        check(
            b"a\xffb\x1b[99999999b\x1b[?25;3;1004l",
            "a\u{fffd}b\x1b[512b\x1b[?25l",
        );
    }

    #[test]
    fn non_drawing_sequences_are_removed_and_ring_no_bell() {
        let long = format!("\x1b[{}m", "1;".repeat(100));
        for hostile in [
            "\x1b]0;title\x07",
            "\x1b]52;c;aGk=\x1b\\",
            "\u{9d}0;t\x07",
            "\x1bP$q\x07m\x1b\\",
            "\x1b_Ga=T\x1b\\",
            "\x1b[21t",
            "\x1b[6n",
            "\x1b[>4;2m",
            "\x1b[3J",
            "\x1b[5i",
            "\x05",
            "\x1bZ",
            "\u{9b}",
            &long,
        ] {
            check(format!("a{hostile}b").as_bytes(), "ab");
        }
    }
}
