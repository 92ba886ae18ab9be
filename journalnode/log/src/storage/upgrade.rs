//! Upgrade, finalize and rollback of the directory (`NNUpgradeUtil`), and recovery from an
//! interrupted upgrade (`StorageDirectory.analyzeStorage` and `doRecover`).
//!
//! Hadoop's JournalNode copies the epochs into the new `current` last, so a crash before that step
//! loses the promised epoch. In this implementation, the epochs are in place before the directory
//! counts as upgraded, and no epoch ever decreases.

use std::path::Path;
use std::time::SystemTime;

use super::disk::{Disk, DiskError, EntryKind, if_found};
use super::error::StorageError;
use super::layout::{COMMITTED_TXID, LAST_PROMISED_EPOCH, LAST_WRITER_EPOCH, Layout};
use super::small_files::{BestEffortLong, PersistentLong};
use super::{paxos_file, version_file};
use crate::types::StorageInfo;

/// The prefix of all edits files, which are hard-linked into the new `current`.
const EDITS: &str = "edits";

/// Renames `current` to `previous.tmp`, and hard-links the edits files into a new `current`.
pub(super) fn pre_upgrade(disk: &dyn Disk, layout: &Layout) -> Result<(), StorageError> {
    require(disk, &layout.current, true, "Current directory must exist for preupgrade.")?;
    require(disk, &layout.previous, false, "Previous directory must not exist for preupgrade.")?;
    require(
        disk,
        &layout.previous_tmp(),
        false,
        "Previous.tmp directory must not exist for preupgrade. Consider restarting for recovery.",
    )?;
    disk.rename(&layout.current, &layout.previous_tmp())?;
    disk.create_dir(&layout.current)?;
    link_edits(disk, &layout.previous_tmp(), &layout.current)?;
    disk.sync_dir(&layout.current)?;
    Ok(disk.sync_dir(&layout.root)?)
}

fn link_edits(disk: &dyn Disk, from: &Path, to: &Path) -> Result<(), DiskError> {
    for entry in disk.read_dir(from)? {
        if entry.kind == EntryKind::File && entry.name.starts_with(EDITS) {
            disk.hard_link(&from.join(&entry.name), &to.join(&entry.name))?;
        }
    }
    Ok(())
}

/// Completes an upgrade. Writing the new VERSION commits it, and `previous.tmp` then becomes
/// `previous`.
pub(super) fn upgrade(
    disk: &dyn Disk,
    layout: &Layout,
    info: &StorageInfo,
    now: SystemTime,
) -> Result<(), StorageError> {
    let previous_tmp = layout.previous_tmp();
    require(disk, &layout.previous, false, "previous directory must not exist for upgrade.")?;
    require(disk, &previous_tmp, true, "previous.tmp directory must exist for upgrade.")?;
    carry_small_files(disk, &previous_tmp, &layout.current)?;
    paxos_file::ensure_directory(disk, layout)?;
    version_file::write(disk, &layout.version(), info, now)?;
    disk.rename(&previous_tmp, &layout.previous)?;
    Ok(disk.sync_dir(&layout.root)?)
}

/// Deletes `previous`, after first renaming it to `finalized.tmp`.
pub(super) fn finalize(disk: &dyn Disk, layout: &Layout) -> Result<(), StorageError> {
    if !exists(disk, &layout.previous)? {
        return Ok(());
    }
    require(disk, &layout.current, true, "Current directory must exist.")?;
    disk.rename(&layout.previous, &layout.finalized_tmp())?;
    disk.sync_dir(&layout.root)?;
    remove_if_there(disk, &layout.finalized_tmp())?;
    Ok(disk.sync_dir(&layout.root)?)
}

/// Restores `previous` as `current`. The old `current` is renamed to `removed.tmp` and then
/// deleted.
pub(super) fn rollback(disk: &dyn Disk, layout: &Layout) -> Result<(), StorageError> {
    let removed_tmp = layout.removed_tmp();
    if !exists(disk, &layout.previous)? {
        return Ok(());
    }
    require(
        disk,
        &removed_tmp,
        false,
        "removed.tmp directory must not exist for rollback. Consider restarting for recovery.",
    )?;
    require(disk, &layout.current, true, "Current directory must exist for rollback.")?;
    carry_epochs(disk, &layout.current, &layout.previous)?;
    disk.rename(&layout.current, &removed_tmp)?;
    disk.sync_dir(&layout.root)?;
    disk.rename(&layout.previous, &layout.current)?;
    disk.sync_dir(&layout.root)?;
    remove_if_there(disk, &removed_tmp)?;
    Ok(disk.sync_dir(&layout.root)?)
}

/// Copies the epochs from directory `from` to directory `to`, unless that would lower them. Also
/// copies the committed transaction ID if `to` has none.
pub(super) fn carry_small_files(
    disk: &dyn Disk,
    from: &Path,
    to: &Path,
) -> Result<(), StorageError> {
    carry_epochs(disk, from, to)?;
    let committed = BestEffortLong::new(from.join(COMMITTED_TXID)).read(disk)?;
    let mut carried = BestEffortLong::new(to.join(COMMITTED_TXID));
    if carried.read(disk)?.is_none() {
        carried.set(disk, committed)?;
    }
    Ok(())
}

/// Copies the epochs from directory `from` to directory `to`, unless that would lower them. A
/// promised epoch must never decrease.
pub(super) fn carry_epochs(disk: &dyn Disk, from: &Path, to: &Path) -> Result<(), StorageError> {
    for name in [LAST_PROMISED_EPOCH, LAST_WRITER_EPOCH] {
        let value = PersistentLong::load(disk, from.join(name))?.value();
        let mut carried = PersistentLong::load(disk, to.join(name))?;
        if let Some(value) = value.filter(|value| carried.value() < Some(*value)) {
            carried.set(disk, value)?;
        }
    }
    Ok(())
}

fn exists(disk: &dyn Disk, path: &Path) -> Result<bool, DiskError> {
    Ok(disk.kind(path)?.is_some())
}

fn require(disk: &dyn Disk, path: &Path, there: bool, otherwise: &str) -> Result<(), StorageError> {
    if exists(disk, path)? == there {
        Ok(())
    } else {
        Err(StorageError::IllegalState(otherwise.to_owned()))
    }
}

/// The recovery step, if any, that a storage directory needs before it can be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    /// VERSION exists, so the journal is formatted.
    Normal,
    /// The journal is not formatted.
    NotFormatted,
    CompleteUpgrade,
    RecoverUpgrade,
    CompleteRollback,
    RecoverRollback,
    CompleteFinalize,
    CompleteCheckpoint,
    RecoverCheckpoint,
}

/// Records which of the files and directories involved in an upgrade exist.
#[derive(Clone, Copy, Debug, Default)]
struct Presence {
    version: bool,
    previous: bool,
    previous_tmp: bool,
    removed_tmp: bool,
    finalized_tmp: bool,
    checkpoint_tmp: bool,
}

/// Whether there is a directory that can hold a journal. If not, the journal counts as not
/// formatted, and is not locked.
pub(super) fn is_usable(disk: &dyn Disk, layout: &Layout) -> Result<bool, DiskError> {
    let is_directory = disk.kind(&layout.root)? == Some(EntryKind::Directory);
    Ok(is_directory && disk.is_writable(&layout.root))
}

/// Completes any operation that a crash interrupted. Returns whether the journal is formatted.
///
/// After recovering from an interrupted operation, Hadoop's JournalNode treats the journal as
/// unformatted until it restarts. This function checks the directory again instead.
pub(super) fn recover(disk: &dyn Disk, layout: &Layout) -> Result<bool, StorageError> {
    let step = analyse(disk, layout)?;
    if matches!(step, Step::Normal | Step::NotFormatted) {
        return Ok(step == Step::Normal);
    }
    tracing::info!(directory = %layout.root.display(), ?step, "completing an interrupted upgrade, rollback or finalization");
    // A killed process may have left unsynced directory changes, which must be made durable before
    // anything is removed.
    disk.sync_dir(&layout.root)?;
    take(disk, layout, step)?;
    Ok(analyse(disk, layout)? == Step::Normal)
}

/// Whether the journal is formatted. If an operation was interrupted, returns an error and changes
/// nothing.
pub(super) fn is_formatted(disk: &dyn Disk, layout: &Layout) -> Result<bool, StorageError> {
    match analyse(disk, layout)? {
        Step::Normal => Ok(true),
        Step::NotFormatted => Ok(false),
        _ => Err(StorageError::inconsistent(
            &layout.root,
            "an upgrade, rollback, finalization or checkpoint was interrupted",
        )),
    }
}

fn analyse(disk: &dyn Disk, layout: &Layout) -> Result<Step, StorageError> {
    let presence = Presence {
        version: exists(disk, &layout.version())?,
        previous: exists(disk, &layout.previous)?,
        previous_tmp: exists(disk, &layout.previous_tmp())?,
        removed_tmp: exists(disk, &layout.removed_tmp())?,
        finalized_tmp: exists(disk, &layout.finalized_tmp())?,
        checkpoint_tmp: exists(disk, &layout.last_checkpoint_tmp())?,
    };
    presence.step().map_err(|reason| StorageError::inconsistent(&layout.root, reason))
}

impl Presence {
    fn step(self) -> Result<Step, &'static str> {
        let Self { version, previous, previous_tmp, removed_tmp, finalized_tmp, checkpoint_tmp } =
            self;
        let temporary = [previous_tmp, removed_tmp, finalized_tmp, checkpoint_tmp];
        match temporary.iter().filter(|there| **there).count() {
            0 if version => Ok(Step::Normal),
            0 if previous => Err("version file in current directory is missing."),
            0 => Ok(Step::NotFormatted),
            1 if checkpoint_tmp && version => Ok(Step::CompleteCheckpoint),
            1 if checkpoint_tmp => Ok(Step::RecoverCheckpoint),
            1 if finalized_tmp && previous => {
                Err("previous and finalized.tmpcannot exist together.")
            }
            1 if finalized_tmp => Ok(Step::CompleteFinalize),
            1 if previous_tmp && previous => {
                Err("previous and previous.tmp cannot exist together.")
            }
            1 if previous_tmp && version => Ok(Step::CompleteUpgrade),
            1 if previous_tmp => Ok(Step::RecoverUpgrade),
            1 if version == previous => Err(
                "one and only one directory current or previous must be present when removed.tmp exists.",
            ),
            1 if version => Ok(Step::CompleteRollback),
            1 => Ok(Step::RecoverRollback),
            _ => Err("too many temporary directories."),
        }
    }
}

fn take(disk: &dyn Disk, layout: &Layout, step: Step) -> Result<(), StorageError> {
    let Layout { root, current, previous, .. } = layout;
    match step {
        Step::Normal | Step::NotFormatted => return Ok(()),
        Step::CompleteUpgrade => {
            carry_small_files(disk, &layout.previous_tmp(), current)?;
            disk.rename(&layout.previous_tmp(), previous)?;
        }
        Step::RecoverUpgrade => {
            carry_epochs(disk, current, &layout.previous_tmp())?;
            remove_if_there(disk, current)?;
            disk.rename(&layout.previous_tmp(), current)?;
        }
        Step::CompleteRollback => {
            carry_epochs(disk, &layout.removed_tmp(), current)?;
            disk.remove_dir_all(&layout.removed_tmp())?;
        }
        Step::RecoverRollback => disk.rename(&layout.removed_tmp(), current)?,
        Step::CompleteFinalize => disk.remove_dir_all(&layout.finalized_tmp())?,
        Step::CompleteCheckpoint => {
            remove_if_there(disk, &layout.previous_checkpoint())?;
            disk.rename(&layout.last_checkpoint_tmp(), &layout.previous_checkpoint())?;
        }
        Step::RecoverCheckpoint => {
            remove_if_there(disk, current)?;
            disk.rename(&layout.last_checkpoint_tmp(), current)?;
        }
    }
    Ok(disk.sync_dir(root)?)
}

/// Removes a directory, if it exists.
pub(super) fn remove_if_there(disk: &dyn Disk, path: &Path) -> Result<(), DiskError> {
    if_found(disk.remove_dir_all(path)).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn step(there: &str) -> Result<Step, &'static str> {
        let has = |letter: char| there.contains(letter);
        Presence {
            version: has('V'),
            previous: has('P'),
            previous_tmp: has('p'),
            removed_tmp: has('r'),
            finalized_tmp: has('f'),
            checkpoint_tmp: has('c'),
        }
        .step()
    }

    #[test]
    fn jn_117_interrupted_upgrade_recovery_covers_every_directory_state() {
        for (there, expected) in [
            ("V", Step::Normal),
            ("VP", Step::Normal),
            ("", Step::NotFormatted),
            ("Vc", Step::CompleteCheckpoint),
            ("VPc", Step::CompleteCheckpoint),
            ("c", Step::RecoverCheckpoint),
            ("Vf", Step::CompleteFinalize),
            ("f", Step::CompleteFinalize),
            ("Vp", Step::CompleteUpgrade),
            ("p", Step::RecoverUpgrade),
            ("Vr", Step::CompleteRollback),
        ] {
            assert_eq!(step(there), Ok(expected), "{there}");
        }
        // If `previous` and `removed.tmp` exist but `current` has no VERSION, the rollback stopped
        // before `previous` became `current`. Hadoop then restores the removed directory.
        assert_eq!(step("Pr"), Ok(Step::RecoverRollback));
        for there in ["P", "Pf", "VPf", "Pp", "VPp", "r", "VPr", "Vpr", "cf", "Pprfc"] {
            assert!(step(there).is_err(), "{there}");
        }
    }
}
