//! The rule for blocks that no DataNode has.

use hadoop_peers::namenode::MissingBlocks;
use hadoop_process::plural::counted;

use super::names::step;
use super::{Situation, block_reports};
use crate::model::namenode::NameNodeInfo;
use crate::model::verdict::Step;

/// Returns a sentence and the steps if the active NameNode has missing blocks.
pub(super) fn finding(
    situation: &Situation<'_>,
    active: &NameNodeInfo,
) -> Option<(String, Vec<Step>)> {
    let missing = active.vitals.missing_blocks.filter(|missing| missing.count > 0)?;
    let settings = active.vitals.settings;
    let threshold = settings.map_or(MissingBlocks::DEFAULT_THRESHOLD, |it| it.safe_mode_threshold);
    let next_start = match missing.keeps_safe_mode(threshold) {
        true => "would stay in safe mode, so restart none",
        false => "would still leave safe mode",
    };
    let blocks = format!("{} of {}", missing.count, counted(missing.total, "block"));
    let verb = if missing.count == 1 { "is" } else { "are" };
    let sentence = format!("{blocks} {verb} missing, so some files cannot be read.");
    if let Some(steps) = block_reports::steps(active, "Do not delete files with missing blocks.") {
        return Some((sentence, steps));
    }
    let text = format!(
        "No DataNode has an intact replica of {blocks}. A NameNode that starts now {next_start}. \
         Start any DataNode that is down, and check its disks. Delete or restore a damaged file \
         only if its replicas cannot return. List the files as the HDFS superuser:"
    );
    let root = situation.option("hdfs://");
    let root = if root.is_empty() { " " } else { &root };
    let command = format!("hdfs fsck{root}/ -list-corruptfileblocks");
    Some((sentence, vec![step(text, command, None)]))
}
