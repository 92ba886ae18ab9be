//! Checks the edits for which a NameNode has reported success to a retry, from its memory. Such an
//! edit is lost if the NameNode exits before it has committed the edit.

use test_support::fault::{Fault, JournalEvent, Server};
use test_support::schedule::Schedule;

use super::{Run, Verdict, exceptions, variants};
use crate::ha::rates::HarmRates;
use crate::ha::record::{Event, LostEdit, Record};
use crate::ha::run::{RunPlan, run};
use crate::ha::topology::{Daemons, has_unsafe_timeout};

pub(super) const SAFE_TIMEOUT: &str = "a client with the advised timeout loses no edit";
pub(super) const NO_LOST_EDIT: &str = "no edit is lost that Hadoop's ZKFC keeps";

pub(super) fn check(first: Run<'_>, order: u64, verdict: &mut Verdict) {
    let Run { schedule, record } = first;
    let Some(clients) = schedule.clients else { return };
    if clients.timeout.is_none() || !has_unsafe_timeout(schedule) && !may_outlast_timeout(schedule)
    {
        let detail = || format!("{:?}", record.lost_edits);
        return verdict.require(SAFE_TIMEOUT, record.lost_edits.is_empty(), detail);
    }
    if record.times(|event| matches!(event, Event::AcknowledgedFromMemory(_))).next().is_some() {
        verdict.exercised.insert(NO_LOST_EDIT);
    }
    if record.lost_edits.is_empty() {
        return;
    }
    let exception = |record: &Record, lost: &LostEdit| {
        exceptions::for_lost_edit(Run { schedule, record }, *lost)
    };
    let is_harmed =
        |record: &Record| record.lost_edits.iter().any(|it| exception(record, it).is_none());
    if !is_harmed(record) {
        let used = record.lost_edits.iter().filter_map(|lost| exception(record, lost));
        return verdict.exceptions.extend(used);
    }
    let rates = HarmRates::measure(
        order,
        |order| is_harmed(&run(&RunPlan::new(schedule, Daemons::Shipped, order))),
        |order| {
            variants::for_reference(schedule).iter().any(|schedule| {
                !run(&RunPlan::new(schedule, Daemons::Reference, order)).lost_edits.is_empty()
            })
        },
    );
    let detail = || format!("{:?}, {rates:?}", record.lost_edits);
    verdict.require(NO_LOST_EDIT, rates.is_comparable(), detail);
}

/// Whether one fault stops the NameNode's own timeouts, and another could delay the failover.
/// Nothing then limits how long the NameNode keeps an uncommitted edit.
fn may_outlast_timeout(schedule: &Schedule) -> bool {
    use Fault::*;
    let faults = || schedule.faults.iter().map(|timed| timed.0);
    let stops_timeouts = |fault| {
        matches!(
            fault,
            NameNodeDiskStalled(_)
                | Slow(Server::NameNodeDisk(_), _)
                | GcPause(_)
                | NameNodeFrozen(_)
                | Containerized(_)
        )
    };
    faults().filter(|fault| *fault != Journal(JournalEvent::Roll)).count() > 1
        && faults().any(stops_timeouts)
}
