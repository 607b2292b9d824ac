//! Sorts file names in natural order.
//!
//! **Invariant**: the order is stable across versions. It decides the names of imported testcases,
//! and so the hash of their package.

/// A run of digits or of other characters. Numbers compare by their value.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NaturalKeyPart {
    /// The number of digits and the digits, without leading zeros.
    Number(usize, Vec<u8>),
    /// The characters, with ASCII letters in lower case.
    Text(Vec<u8>),
}

/// Returns a value that sorts keys in natural order: `2` before `10`, and `a` before `B`.
#[must_use]
pub fn natural_key(key: &str) -> Vec<NaturalKeyPart> {
    let runs = key
        .as_bytes()
        .chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit());
    let chunk = |run: &[u8]| {
        if !run[0].is_ascii_digit() {
            return NaturalKeyPart::Text(run.to_ascii_lowercase());
        }
        let zeros = run.iter().take_while(|digit| **digit == b'0').count();
        NaturalKeyPart::Number(run.len() - zeros, run[zeros..].to_vec())
    };
    runs.map(chunk).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(first: &str, second: &str) {
        assert!(natural_key(first) < natural_key(second), "{first} {second}");
    }

    #[test]
    fn numbers_compare_by_value() {
        check("1-2", "1-10");
        check("002", "3");
        check("99999999999999999999", "100000000000000000000");
    }

    #[test]
    fn numbers_precede_letters_and_case_is_ignored() {
        check("9", "a");
        check("a", "B");
    }
}
