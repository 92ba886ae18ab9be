use std::collections::BTreeMap;
use std::fmt;

use super::{Goal, Line, Verdict};

/// Everything measured.
#[derive(Debug, Default)]
pub struct Figures {
    series: BTreeMap<(&'static str, Who), Series>,
    failures: BTreeMap<(&'static str, Who), String>,
}

/// A measurement of `journalnode`, compared with a goal.
#[derive(Debug)]
pub struct Comparison {
    /// The value of `journalnode` divided by the baseline, or the value itself without a baseline.
    pub ratio: f64,
    /// The uncertainty of the measurement, as a factor.
    pub noise: f64,
    /// The conclusion from the values.
    pub verdict: Verdict,
}

impl Figures {
    /// Adds a round's value to a line.
    pub fn add(&mut self, key: &'static str, who: Who, value: f64) {
        self.series.entry((key, who)).or_default().add(value);
    }

    /// Records the reason for a missing value.
    pub fn fail(&mut self, key: &'static str, who: Who, reason: String) {
        self.failures.insert((key, who), reason);
    }

    /// Returns all rounds of a line.
    pub fn series(&self, key: &'static str, who: Who) -> Series {
        self.series.get(&(key, who)).cloned().unwrap_or_default()
    }

    /// Returns the reason for a missing value.
    pub fn failure(&self, key: &'static str, who: Who) -> Option<&str> {
        self.failures.get(&(key, who)).map(String::as_str)
    }

    /// Compares the values of `journalnode` for a line with one of the line's goals.
    pub fn compare(&self, line: &Line, goal: Goal) -> Comparison {
        let ours = self.series(line.key, Who::Ours);
        let theirs = goal.beside().map(|who| self.series(line.key, who));
        let ratio = ours.median() / theirs.as_ref().map_or(1.0, Series::median);
        let noise = self.noise(line.key, theirs.as_ref());
        let java_failed = self.failure(line.key, Who::Java).is_some();
        let verdict = match goal.beside() {
            Some(Who::Java) if java_failed && ours.median().is_finite() => Verdict::JavaFails,
            _ => goal.judge(ratio, noise),
        };
        Comparison { ratio, noise, verdict }
    }

    /// Returns the largest difference between the two `journalnode` instances, or the largest
    /// possible error of any median.
    fn noise(&self, key: &'static str, theirs: Option<&Series>) -> f64 {
        let (ours, again) = (self.series(key, Who::Ours), self.series(key, Who::Again));
        let control = factor(ours.median(), again.median());
        let all = [control, ours.doubt(), again.doubt(), theirs.map_or(1.0, Series::doubt)];
        // `max` would ignore NaN.
        all.into_iter().fold(1.0, |most, one| if one <= most { most } else { one + 0.0 * most })
    }
}

/// The values of one line for one server, one per round.
#[derive(Debug, Clone, Default)]
pub struct Series(Vec<f64>);

impl Series {
    /// Adds a round's value.
    pub fn add(&mut self, value: f64) {
        self.0.push(value);
    }

    /// Returns every value, in the order of the rounds.
    pub fn values(&self) -> &[f64] {
        &self.0
    }

    /// Returns the minimum, or NaN without values.
    pub fn min(&self) -> f64 {
        self.0.iter().copied().fold(f64::NAN, f64::min)
    }

    /// Returns the maximum, or NaN without values.
    pub fn max(&self) -> f64 {
        self.0.iter().copied().fold(f64::NAN, f64::max)
    }

    /// Returns the median, or NaN without values.
    pub fn median(&self) -> f64 {
        median(self.0.clone())
    }

    /// Returns the median's uncertainty as a factor of at least 1: the extent of its 95 %
    /// confidence interval. The interval is based on ranks, so it holds for any distribution.
    /// Returns NaN with fewer than two rounds.
    pub fn doubt(&self) -> f64 {
        if self.0.len() < 2 {
            return f64::NAN;
        }
        let mut sorted = self.0.clone();
        sorted.sort_by(f64::total_cmp);
        let outside = ranks_outside(sorted.len());
        let (low, high) = (sorted[outside], sorted[sorted.len() - 1 - outside]);
        let median = self.median();
        factor(low, median).max(factor(high, median))
    }
}

/// Returns how many values at each end lie outside the confidence interval, by the normal
/// approximation of the sign test. Returns 0 for small samples.
fn ranks_outside(values: usize) -> usize {
    /// Half of the 1.96 standard deviations that define a 95 % interval.
    const REACH: f64 = 0.98;
    let values = values as f64;
    let first = (values + 1.0) / 2.0 - REACH * values.sqrt();
    (first.max(1.0) as usize) - 1
}

impl FromIterator<f64> for Series {
    fn from_iter<I: IntoIterator<Item = f64>>(values: I) -> Self {
        Self(values.into_iter().collect())
    }
}

/// Returns the ratio of the larger value to the smaller one.
pub fn factor(one: f64, other: f64) -> f64 {
    // `max` would ignore NaN.
    let ratio = one / other;
    if ratio < 1.0 { 1.0 / ratio } else { ratio }
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    let at = |index: usize| values.get(index).copied().unwrap_or(f64::NAN);
    (at(values.len().saturating_sub(1) / 2) + at(values.len() / 2)) / 2.0
}

/// The server on which a value was measured.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Who {
    /// Hadoop's JournalNode.
    Java,
    /// `journalnode`.
    Ours,
    /// A second instance of `journalnode`, as the control.
    Again,
    /// The disk alone.
    Floor,
    /// A server that only receives, writes, syncs and answers.
    Bare,
    /// `journalnode` on a directory without segments.
    Empty,
}

impl Who {
    /// Returns the name used in JSON.
    pub fn key(self) -> &'static str {
        match self {
            Self::Java => "java",
            Self::Ours => "journalnode",
            Self::Again => "journalnode_again",
            Self::Floor => "floor",
            Self::Bare => "bare_server",
            Self::Empty => "journalnode_empty",
        }
    }
}

impl fmt::Display for Who {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Java => "Hadoop 3.4.3",
            Self::Ours => "journalnode",
            Self::Again => "control",
            Self::Floor => "raw disk",
            Self::Bare => "bare server",
            Self::Empty => "empty journal",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::journal::Section;

    const KEY: &str = "line";

    const LINE: Line = Line { key: KEY, what: "", unit: "", section: Section::Cpu, goals: &[] };

    const HALF: Goal = Goal::AtMost(0.5, Who::Java);

    fn figures(java: &[f64], ours: &[f64], again: &[f64]) -> Figures {
        let mut figures = Figures::default();
        for (who, values) in [(Who::Java, java), (Who::Ours, ours), (Who::Again, again)] {
            values.iter().for_each(|value| figures.add(KEY, who, *value));
        }
        figures
    }

    #[test]
    fn difference_from_the_control_counts_as_noise() {
        let unlike = figures(&[10.0, 10.0], &[4.0, 4.0], &[6.0, 6.0]).compare(&LINE, HALF);
        assert_eq!((unlike.noise, unlike.verdict), (1.5, Verdict::InsideNoise));
        let alike = figures(&[10.0, 10.0], &[4.0, 4.0], &[4.0, 4.0]).compare(&LINE, HALF);
        assert_eq!((alike.ratio, alike.verdict), (0.4, Verdict::Met));
    }

    #[test]
    fn variance_of_hadoops_journalnode_counts_as_noise() {
        let restless = figures(&[10.0, 40.0], &[15.0, 15.0], &[15.0, 15.0]).compare(&LINE, HALF);
        assert_eq!((restless.noise, restless.verdict), (2.5, Verdict::InsideNoise));
    }

    #[test]
    fn single_round_gives_no_verdict() {
        let alone = figures(&[10.0], &[1.0], &[1.0]).compare(&LINE, HALF);
        assert_eq!(alone.verdict, Verdict::Unknown);
        let uncontrolled = figures(&[10.0, 10.0], &[1.0, 1.0], &[]).compare(&LINE, HALF);
        assert_eq!(uncontrolled.verdict, Verdict::Unknown);
    }

    #[test]
    fn any_result_suffices_where_hadoops_journalnode_fails() {
        let mut figures = figures(&[], &[1.0, 1.0], &[1.0, 1.0]);
        figures.fail(KEY, Who::Java, "an exception".to_owned());
        assert_eq!(figures.compare(&LINE, HALF).verdict, Verdict::JavaFails);
    }

    fn series<const N: usize>(values: [f64; N]) -> Series {
        values.into_iter().collect()
    }

    #[test]
    fn the_median_of_an_even_number_lies_between_two() {
        assert_eq!(series([4.0, 1.0, 3.0, 2.0]).median(), 2.5);
        assert_eq!(series([9.0, 1.0, 2.0]).median(), 2.0);
        assert_eq!(series([7.0]).median(), 7.0);
    }

    #[test]
    fn min_and_max_cover_all_rounds() {
        let values = series([3.0, 1.0, 2.0]);
        assert_eq!((values.min(), values.max()), (1.0, 3.0));
    }

    #[test]
    fn empty_series_gives_nan() {
        let none = series([]);
        assert!(none.median().is_nan() && none.min().is_nan() && none.max().is_nan());
        assert!(none.doubt().is_nan());
    }

    #[test]
    fn confidence_interval_narrows_with_more_rounds() {
        assert_eq!(series([1.0, 2.0, 4.0]).doubt(), 2.0);
        assert_eq!(series([5.0, 5.0, 5.0]).doubt(), 1.0);
        assert_eq!([2, 5, 6, 10, 20, 100].map(ranks_outside), [0, 0, 0, 1, 5, 39]);
        let one_outlier = series([9.0, 1.0, 1.0, 1.0, 1.0, 1.0, 1.0, 1.0, 1.0, 1.0]);
        assert_eq!(one_outlier.doubt(), 1.0);
    }

    #[test]
    fn single_round_has_no_confidence_interval() {
        assert!(series([5.0]).doubt().is_nan());
    }
}
