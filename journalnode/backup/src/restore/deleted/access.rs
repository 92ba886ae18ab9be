//! Computes who could access a path just before its deletion. Access that was revoked after a
//! snapshot must stay revoked in a copy of that snapshot.

use hadoop_proto::client_protocol::{AclEntry, FileStatus};
use journalnode_log::editlog::operation::AttributeChange;

/// `AclEntryTypeProto.GROUP`.
const GROUP: i32 = 1;

/// The owner, the mode and the ACL of a path, in the form in which a NameNode reports them.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Access {
    pub(super) owner: String,
    pub(super) group: String,
    pub(super) mode: u32,
    /// The entries that `mode` does not represent.
    pub(super) acl: Vec<AclEntry>,
}

impl Access {
    pub(super) fn new(status: &FileStatus, acl: Vec<AclEntry>) -> Self {
        Self { owner: status.owner.clone(), group: status.group.clone(), mode: status.mode(), acl }
    }

    pub(super) fn apply(&mut self, change: &AttributeChange) {
        match change {
            AttributeChange::Mode(mode) => self.mode = mode & 0o1777,
            AttributeChange::Owner(owner, group) => {
                for (old, new) in [(&mut self.owner, owner), (&mut self.group, group)] {
                    if !new.is_empty() {
                        old.clone_from(new);
                    }
                }
            }
            AttributeChange::Acl(entries) => self.set_acl(entries),
            _ => {}
        }
    }

    fn set_acl(&mut self, entries: &[AclEntry]) {
        let bits = |entry: &AclEntry| entry.permissions.cast_unsigned() & 7;
        // Hadoop sorts the entries: users, groups, the mask, others, and then the default entries.
        let (access, default) =
            entries.split_at(entries.partition_point(|entry| !entry.is_default));
        if let [owner, extended @ .., group_or_mask, other] = access {
            self.mode = (self.mode & 0o1000)
                | (bits(owner) << 6)
                | (bits(group_or_mask) << 3)
                | bits(other);
            self.acl = [extended, default].concat();
        } else {
            // Without an ACL, the mode holds the group's permissions instead of the mask.
            let is_group =
                |entry: &AclEntry| entry.kind == GROUP && entry.name.is_none() && !entry.is_default;
            if let Some(group) = self.acl.drain(..).find(is_group) {
                self.mode = (self.mode & !0o70) | (bits(&group) << 3);
            }
        }
    }
}
