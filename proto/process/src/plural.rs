//! Formats counts with singular or plural nouns for messages.

use std::fmt::Display;

/// Formats a number with a noun that agrees with it: "1 segment", "2 segments". The noun is given
/// in the singular, and must have a regular plural.
pub fn counted(number: impl Display, noun: &str) -> String {
    let number = number.to_string();
    let ending = match noun {
        _ if number == "1" => "",
        _ if noun.ends_with(['s', 'x']) || noun.ends_with("ch") => "es",
        _ => "s",
    };
    format!("{number} {noun}{ending}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_noun_is_singular_only_for_one() {
        assert_eq!(counted(1, "finalized segment"), "1 finalized segment");
        assert_eq!(
            [0, 2, 11].map(|number| counted(number, "file")),
            ["0 files", "2 files", "11 files"]
        );
        assert_eq!([counted(2, "batch"), counted(2, "process")], ["2 batches", "2 processes"]);
    }
}
