//! Checks that quotas and free space allow a whole recovery, before the recovery starts.

use std::collections::{BTreeMap, HashSet};

use anyhow::Result;
use hadoop_peers::reason;
use hadoop_process::tools::shell::quote;
use hadoop_process::tools::size;
use hadoop_proto::client_protocol::{FileStatus, QuotaUsage};
use journalnode_log::editlog::operation::split_path;

use crate::archive::{is_within, lineage};
use crate::commands::restore::console::say;
use crate::input::glob::escape_glob;
use crate::restore::deleted::hdfs::RunningHdfs;
use crate::restore::deleted::planner::{Action, Step};
use crate::restore::deleted::work_paths::{mirror_directory, staging_directory};

/// What a recovery adds to a directory.
#[derive(Clone, Copy, Debug, Default)]
struct Demand {
    names: i64,
    bytes: i64,
    /// The largest temporary need. The last block of an open file counts at full size. Below a
    /// snapshot, a rename is checked as if it created a second copy.
    reserved_bytes: i64,
    reserved_names: i64,
    /// The part of `bytes` that takes new space on the DataNodes.
    copied_bytes: i64,
}

impl Demand {
    fn of(status: &FileStatus) -> Self {
        let FileStatus { length, block_size, replication, .. } = *status;
        let (bytes, copies) = match status.erasure_coding_name().and_then(stripe) {
            Some([data, parity, cell]) => {
                let parity_bytes = length / (data * cell) * cell + cell.min(length % (data * cell));
                (length + parity * parity_bytes, data + parity)
            }
            None => (length * u64::from(replication), replication.into()),
        };
        let reserved_bytes = if length > 0 { block_size * copies } else { 0 };
        let [bytes, reserved_bytes] = [bytes, reserved_bytes].map(u64::cast_signed);
        Self { names: 1, bytes, reserved_bytes, reserved_names: 0, copied_bytes: bytes }
    }

    /// Returns the demand for a temporary directory with this many entries of its own. An
    /// interrupted run may have used part of the quota already.
    async fn of_work_directory(hdfs: &RunningHdfs, path: &str, own_names: usize) -> Result<Self> {
        let QuotaUsage { names, bytes, .. } = match hdfs.client.exists(path).await? {
            true => hdfs.client.content_summary(path).await?,
            false => QuotaUsage::default(),
        };
        let names = i64::try_from(own_names)? - names;
        Ok(Self { names, bytes: -bytes, copied_bytes: -bytes, ..Self::default() })
    }

    fn add(&mut self, other: Self) {
        self.names += other.names;
        self.bytes += other.bytes;
        self.copied_bytes += other.copied_bytes;
        self.reserved_names = self.reserved_names.max(other.reserved_names);
        self.reserved_bytes = self.reserved_bytes.max(other.reserved_bytes);
    }
}

/// Returns the data units, the parity units and the cell size of a policy such as `RS-6-3-1024k`.
fn stripe(policy: &str) -> Option<[u64; 3]> {
    let mut numbers = policy
        .strip_suffix('k')?
        .rsplit('-')
        .map_while(|it| it.parse::<u64>().ok().filter(|it| *it > 0));
    let cell = numbers.next()?;
    let parity = numbers.next()?;
    let data = numbers.next()?;
    Some([data, parity, cell * 1024])
}

/// Prints each shortage with its remedy, and each check that was not possible. Returns whether
/// nothing is known to be short. `dfsadmin` is the command that selects the nameservice, and
/// `mirror_names` is the number of temporary entries that the copy needs.
pub(super) async fn check(
    hdfs: &RunningHdfs,
    steps: &[Step],
    mirror_names: usize,
    dfsadmin: &str,
) -> Result<bool> {
    let demands = demands(hdfs, steps, mirror_names).await?;
    let mut suffices = true;
    for (directory, demand) in &demands {
        let directory = if directory.is_empty() { "/" } else { directory };
        if !hdfs.client.exists(directory).await? {
            continue;
        }
        match hdfs.client.quota_usage(directory).await {
            Ok(usage) => {
                suffices &= check_quotas(&quote(&escape_glob(directory)), &usage, demand, dfsadmin);
            }
            Err(error) => say(format_args!(
                "Not checked: the quotas of {} ({}).",
                quote(directory),
                reason(&error)
            )),
        }
    }
    let needed = demands.get("").map_or(0, |demand| demand.copied_bytes);
    let remaining = hdfs.client.remaining_bytes().await?;
    if needed > remaining {
        let [needed, remaining] = [needed, remaining].map(|bytes| size(bytes.cast_unsigned()));
        say(format_args!(
            "The copies need {needed} including their replicas, but the DataNodes have only \
             {remaining} free. Add capacity, or recover fewer paths."
        ));
    }
    Ok(suffices && needed <= remaining)
}

async fn demands(
    hdfs: &RunningHdfs,
    steps: &[Step],
    mirror_names: usize,
) -> Result<BTreeMap<String, Demand>> {
    let mut demands = BTreeMap::<_, Demand>::new();
    let mut stagings = HashSet::new();
    let snapshottable = hdfs.client.snapshottable_directories().await?;
    for step in steps {
        let mut demand = Demand {
            names: matches!(step.action, Action::CreateParent | Action::CreateHidden).into(),
            ..Demand::default()
        };
        step.entries.iter().for_each(|entry| demand.add(Demand::of(&entry.source.status)));
        demand.add(Demand {
            reserved_names: demand.names,
            reserved_bytes: demand.bytes,
            ..Demand::default()
        });
        let is_move = step.action == Action::Move;
        if is_move {
            let QuotaUsage { names, bytes, .. } = hdfs.client.content_summary(&step.from).await?;
            demand.add(Demand { names, bytes, ..Demand::default() });
        }
        if !step.entries.is_empty() && stagings.insert(staging_directory(step)) {
            demand.add(Demand::of_work_directory(hdfs, &staging_directory(step), 1).await?);
        }
        let frees_source = is_move && !snapshottable.iter().any(|root| is_within(&step.from, root));
        let ancestors = lineage(split_path(&step.to).0);
        for ancestor in
            ancestors.filter(|ancestor| !(frees_source && is_within(&step.from, ancestor)))
        {
            demands.entry(ancestor.to_owned()).or_default().add(demand);
        }
    }
    let copies: Vec<_> = steps.iter().filter(|step| step.action == Action::Copy).collect();
    if mirror_names > 0 {
        let mirror = mirror_directory(&copies);
        let demand = Demand::of_work_directory(hdfs, &mirror, mirror_names).await?;
        for ancestor in lineage(split_path(&mirror).0) {
            demands.entry(ancestor.to_owned()).or_default().add(demand);
        }
    }
    Ok(demands)
}

fn check_quotas(directory: &str, usage: &QuotaUsage, demand: &Demand, dfsadmin: &str) -> bool {
    let mut suffices = true;
    for (kind, option, quota, used, added) in [
        ("name", "-setQuota", usage.name_quota, usage.names, demand.names + demand.reserved_names),
        (
            "space",
            "-setSpaceQuota",
            usage.space_quota,
            usage.bytes,
            demand.bytes + demand.reserved_bytes,
        ),
    ] {
        if added > 0 && (0..used + added).contains(&quota) {
            say(format_args!(
                "The {kind} quota of {directory} is {quota}, which is too small. Deleted files \
                 count against a quota for as long as a snapshot contains them. Raise the quota \
                 first:"
            ));
            say(format_args!("  {dfsadmin} {option} {} {directory}", used + added));
            suffices = false;
        }
    }
    if usage.type_quotas.entries.iter().any(|one| one.quota >= 0) {
        say(format_args!("Not checked: the storage type quotas of {directory}."));
    }
    suffices
}
