//! The faults from which broken clusters are generated.

/// A fault. A number selects one of three JournalNodes or two NameNodes. NameNode 0 is active at first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    /// The JournalNode crashes and misses a write. It returns after all other faults.
    Stale(usize),
    /// The JournalNode restarts with an empty disk.
    Empty(usize),
    Full(usize),
    Stopped(usize),
    /// A finalized segment is deleted on all JournalNodes: 0 is the oldest, and 1 the next.
    Gap(usize),
    NoZnodes,
    NameNodeStopped(usize),
    SafeMode,
    Pause,
}

impl Fault {
    fn journalnode(self) -> Option<usize> {
        match self {
            Self::Stale(node) | Self::Empty(node) | Self::Full(node) | Self::Stopped(node) => {
                Some(node)
            }
            _ => None,
        }
    }
}

/// Returns every sequence of up to three different faults. The JournalNodes are interchangeable, so
/// they fail in the order of their numbers.
pub(super) fn sequences() -> Vec<Vec<Fault>> {
    use Fault::*;
    let (mut all, mut extended) = (vec![Vec::<Fault>::new()], 0);
    while let Some(start) = all.get(extended).filter(|start| start.len() < 3).cloned() {
        let node = start.iter().filter_map(|fault| fault.journalnode()).count();
        let others =
            [Gap(0), Gap(1), NoZnodes, NameNodeStopped(0), NameNodeStopped(1), SafeMode, Pause];
        let next = [Stale(node), Empty(node), Full(node), Stopped(node)].into_iter().chain(others);
        all.extend(
            next.filter(|fault| !start.contains(fault))
                .map(|fault| [&start[..], &[fault]].concat()),
        );
        extended += 1;
    }
    all.split_off(1)
}
