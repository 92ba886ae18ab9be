//! Checks the defaults of the keys that `docs/reference/configuration.md` marks with †.
//!
//! Hadoop has no defaults for these keys, so each default is a constant in the code that parses the
//! key. A documented default is correct if setting the key to that value changes no setting.

const PAGE: &str = include_str!("../../../../docs/reference/configuration.md");

/// The prefixes of the keys of `journalnode` and of `zkfc-rs`.
pub const PREFIXES: [&str; 2] = ["dfs.journalnode.", "dfs.ha.zkfc."];

/// Every key must accept one of these values, and that value must change a setting. Otherwise, the
/// check of the key's default would prove nothing.
const OTHER_VALUES: [&str; 7] = ["true", "false", "77777", "off", "strict", "java", "other"];

/// Configuration keys and their values.
pub type Pairs<'a> = &'a [(&'a str, &'a str)];

/// The effect of the value 0 on a duration key.
#[derive(Clone, Copy, Debug)]
pub struct Zero {
    /// The words with which the key's row in the manual explains the value.
    pub manual: &'static str,
    /// A part of the debug output of the resulting settings.
    pub setting: &'static str,
}

/// The inputs for checking one daemon's defaults.
pub struct DefaultsCheck<'a> {
    /// One of [`PREFIXES`].
    pub prefix: &'a str,
    /// Returns the debug output of all settings for a configuration, or the error.
    pub describe: &'a dyn Fn(Pairs<'_>) -> Result<String, String>,
    /// The configurations in which each key is checked. Some keys matter only if others are set.
    pub contexts: &'a [Pairs<'a>],
    /// The value for each default that the page gives in words. `none` is the empty value.
    pub values_of_phrases: Pairs<'a>,
}

impl DefaultsCheck<'_> {
    /// Panics if a documented default differs from the daemon's default.
    pub fn run(&self) {
        assert!(PREFIXES.contains(&self.prefix));
        let (mut found, mut wrong) = (0, Vec::new());
        for row in PAGE.lines().filter(|line| line.starts_with('|') && line.contains('†')) {
            let cells: Vec<_> = row.split(" | ").collect();
            let key = cells[0].trim_matches(['|', ' ', '`', '†', '‡']);
            assert!(PREFIXES.iter().any(|prefix| key.starts_with(prefix)), "no test checks {key}");
            if key.starts_with(self.prefix) {
                found += 1;
                wrong.extend(self.problem(key, cells[1]).map(|why| format!("{key}: {why}")));
            }
        }
        assert!(wrong.is_empty(), "in docs/reference/configuration.md:\n{}", wrong.join("\n"));
        assert!(found >= 15, "{found}");
    }

    /// Panics unless `table` lists exactly the daemon's duration keys, and 0 has the listed effect.
    pub fn run_with_zero(&self, table: &[(&str, Zero)]) {
        let mut found = 0;
        for row in PAGE.lines().filter(|line| line.starts_with('|') && line.contains('†')) {
            let key = row.split('`').nth(1).unwrap_or_default();
            if !key.starts_with(self.prefix) {
                continue;
            }
            let with = |value| (self.describe)(&[(key, value)]);
            let takes_units = with("2h") == with("7200s") && with("2h") != with("3h");
            let has_duration_name =
                [".ms", "timeout", "interval", "wait"].iter().any(|end| key.ends_with(end));
            if !takes_units && !has_duration_name {
                continue;
            }
            found += 1;
            let entries: Vec<_> = table.iter().filter(|entry| entry.0 == key).collect();
            assert_eq!(entries.len(), 1, "decide what 0 means for {key}, and add it to the table");
            let Zero { manual, setting } = entries[0].1;
            let shows = |value| with(value).is_ok_and(|text| text.contains(setting));
            assert!(shows("0") && !shows("7200000"), "{key}: {:?}", with("0"));
            assert!(!takes_units || shows("0s"), "{key}: {:?}", with("0s"));
            assert!(row.contains(manual), "the manual's row for {key} must say {manual:?}");
        }
        assert_eq!(found, table.len(), "the table lists a key that is not a duration");
    }

    fn problem(&self, key: &str, documented: &str) -> Option<String> {
        let mut phrases = self.values_of_phrases.iter().chain(&[("none", "")]);
        let default = phrases.find(|(phrase, _)| *phrase == documented).map_or(documented, |p| p.1);
        let mut has_effect = false;
        for context in self.contexts.iter().filter(|pairs| pairs.iter().all(|pair| pair.0 != key)) {
            let with = |value: &str| (self.describe)(&[context, &[(key, value)][..]].concat());
            let unset = (self.describe)(context);
            assert!(unset.is_ok(), "{context:?}: {unset:?}");
            if with(default) != unset {
                return Some(format!("the default is not {documented}"));
            }
            // A key without a default may name a file that has to exist, so an error is an effect.
            let mut others = OTHER_VALUES.into_iter().map(with);
            has_effect |= others.any(|set| set != unset && (set.is_ok() || default.is_empty()));
        }
        (!has_effect).then(|| "the key has no effect on the settings that are compared".to_owned())
    }
}
