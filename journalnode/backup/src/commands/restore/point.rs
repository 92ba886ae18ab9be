//! The options that choose a restore point.

use std::ops::RangeInclusive;

use anyhow::{Result, ensure};
use clap::Args;
use hadoop_process::tools::shell::quote;
use hadoop_process::tools::time::now_ms;
use itertools::Itertools;
use journalnode_log::types::TxId;

use crate::archive::{RestoreRequest, Restorer, Store, Target, UndoRequest};
use crate::input::time::parse_time;
use crate::restore::site::Site;

#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Restore point (default: the newest)")]
pub(crate) struct RestorePoint {
    /// Restore up to the last transaction at this time, such as '2026-12-24 09:11:05,123 +0800' or
    /// '10 minutes ago'. The zone is required unless this host uses UTC.
    #[arg(long, value_name = "TIME", requires = "has_point", conflicts_with = "to_txid")]
    to_time: Option<String>,
    /// Restore up to and including this transaction.
    #[arg(long, value_name = "TXID", requires = "has_point", value_parser = clap::value_parser!(i64).range(1..))]
    to_txid: Option<i64>,
    /// Undo these deletions but keep all later changes. Accepts a transaction ID (5082), a list
    /// (5082,5085) or a range (5082-5090).
    #[arg(long, value_name = "TXIDS", requires = "restores", value_delimiter = ',', value_parser = parse_range)]
    without: Vec<RangeInclusive<TxId>>,
    /// The HDFS directory in which a deleted path appears as recovered-TXID if the original path is
    /// in use. The directory must have existed at the time of the deletion, in the same encryption
    /// zone. By default, the path appears in its own directory as .NAME.recovered-TXID.
    #[arg(long, value_name = "PATH", requires = "without")]
    recover_into: Option<String>,
    /// The namespace, as shown by --list; required if the nameservice has had several.
    #[arg(long, value_name = "NAMESPACE")]
    pub(crate) namespace: Option<String>,
    /// The timeline, as shown by --list. Every restore and upgrade starts a new timeline.
    #[arg(long, value_name = "NUMBER", conflicts_with = "list")]
    timeline: Option<u64>,
}

pub(super) fn format_ranges(ranges: &[RangeInclusive<TxId>]) -> String {
    ranges.iter().map(|range| [range.start(), range.end()].iter().dedup().join("-")).join(",")
}

pub(crate) fn parse_range(text: &str) -> Result<RangeInclusive<TxId>, String> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    match (first.trim().parse(), last.trim().parse()) {
        (Ok(first @ 1..), Ok(last)) if first <= last => Ok(TxId(first)..=TxId(last)),
        _ => Err("expected a transaction ID such as 5082, or a range such as 5082-5090".to_owned()),
    }
}

impl RestorePoint {
    pub(super) fn namespace_option(&self) -> String {
        self.namespace
            .as_ref()
            .map_or_else(String::new, |name| format!(" --namespace {}", quote(name)))
    }

    /// Reads the catalog of the chosen namespace and timeline.
    pub(super) async fn open(&self, store: &Store, site: &Site) -> Result<Restorer> {
        site.namespace(store, self.namespace.as_deref(), self.timeline).await
    }

    /// Formats the options as command-line text, each preceded by a space.
    pub(super) fn as_options(&self) -> String {
        let without = format_ranges(&self.without);
        let options = [
            ("namespace", self.namespace.clone()),
            ("timeline", self.timeline.map(|number| number.to_string())),
            ("to-time", self.to_time.clone()),
            ("to-txid", self.to_txid.map(|txid| txid.to_string())),
            ("without", Some(without).filter(|without| !without.is_empty())),
            ("recover-into", self.recover_into.clone()),
        ];
        let given = options.into_iter().filter_map(|(name, value)| Some((name, value?)));
        given.map(|(name, value)| format!(" --{name} {}", quote(&value))).join("")
    }

    /// Returns the transaction that `--to-time` or `--to-txid` names, and selects its timeline.
    pub(super) async fn choose_moment(&self, restorer: &mut Restorer) -> Result<Option<TxId>> {
        match self.request()?.target {
            Target::Newest => Ok(None),
            target => restorer.choose_moment(target).await.map(Some),
        }
    }

    pub(super) fn request(&self) -> Result<RestoreRequest> {
        let target = match (&self.to_time, self.to_txid) {
            (Some(text), _) => Target::Time(parse_time("--to-time", text, now_ms())?),
            (None, Some(txid)) => Target::Transaction(TxId(txid)),
            (None, None) => Target::Newest,
        };
        if let Some(path) = &self.recover_into {
            ensure!(
                path.starts_with('/') && !path.contains("//") && path.len() < 8000,
                "--recover-into {path}: expected a plain absolute HDFS path, such as /user/anna"
            );
        }
        let without =
            UndoRequest { txids: self.without.clone(), recover_into: self.recover_into.clone() };
        Ok(RestoreRequest { target, without })
    }
}
