//! Applies the changes that followed a snapshot to the attributes that the snapshot shows. The
//! owner, the mode and the ACL are in [`access`](super::access).

use hadoop_proto::client_protocol::{ErasureCodingPolicy, FileStatus, QuotaUsage, XAttr};
use journalnode_log::editlog::operation::AttributeChange;

/// The modification time that a recovery briefly gives the copy of an incomplete file. Once the
/// snapshot has expired, this edit may be the only evidence that the file was open, because the
/// file may have been opened before the oldest edit that is read or archived.
///
/// Each staging directory gets the mark too. Version 0.2.0 sets no marks, so a copy without a mark
/// is known to be complete only if it comes from a marked directory.
pub(super) const INCOMPLETE_MARK_MS: u64 = 99_999_999_999_999;

/// The name of the erasure coding policy that selects replication.
const REPLICATION_POLICY: &str = "replication";

/// A status identifies its erasure coding policy by name only if the ID is not a built-in ID.
const NAMED_POLICY_ID: u32 = 64;

pub(super) fn apply_to_status(status: &mut FileStatus, change: &AttributeChange) {
    match change {
        AttributeChange::Replication(replication) => status.replication = *replication,
        AttributeChange::StoragePolicy(id) => status.storage_policy = id.unwrap_or(0),
        AttributeChange::ErasureCoding(name) => {
            let name = name.clone().filter(|name| name != REPLICATION_POLICY);
            status.erasure_coding =
                name.map(|name| ErasureCodingPolicy { name, id: NAMED_POLICY_ID });
        }
        AttributeChange::Times { modified_ms, accessed_ms } => {
            status.modification_time = modified_ms.unwrap_or(status.modification_time);
            status.access_time = accessed_ms.unwrap_or(status.access_time);
        }
        _ => {}
    }
}

pub(super) fn apply_to_xattrs(xattrs: &mut Vec<XAttr>, change: &AttributeChange) {
    let (AttributeChange::XAttrsSet(named) | AttributeChange::XAttrsRemoved(named)) = change else {
        return;
    };
    xattrs.retain(|old| !named.iter().any(|new| has_same_name(old, new)));
    if matches!(change, AttributeChange::XAttrsSet(_)) {
        xattrs.extend_from_slice(named);
    }
}

pub(super) fn apply_to_quotas(quotas: &mut QuotaUsage, change: &AttributeChange) {
    match change {
        AttributeChange::Quotas(names, bytes) => {
            (quotas.name_quota, quotas.space_quota) = (*names, *bytes);
        }
        AttributeChange::TypeQuota(new) => {
            quotas.type_quotas.entries.retain(|old| old.storage_type != new.storage_type);
            quotas.type_quotas.entries.push(*new);
        }
        _ => {}
    }
}

/// A NameNode may report an empty value as no value.
pub(super) fn is_same_xattr(one: &XAttr, other: &XAttr) -> bool {
    let [value, other_value] = [one, other].map(|it| it.value.as_deref().unwrap_or_default());
    has_same_name(one, other) && value == other_value
}

fn has_same_name(one: &XAttr, other: &XAttr) -> bool {
    one.namespace == other.namespace && one.name == other.name
}
