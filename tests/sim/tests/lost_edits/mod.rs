//! Shows that the simulation sees the edits that a retry loses on real Hadoop, and that the advised
//! timeout of the clients prevents the loss.

use super::simulate;

const ORDERS: usize = 4;

const UNSAFE: &str = "busy; 3 clients with a timeout of 30 s; Hadoop 2";
const ADVISED: &str = "busy; 3 clients with a timeout of 120 s";
const KILL_AFTER_50_SECONDS: &str = "NameNodeDiskStalled(Active) 5..60; ActiveKilled 55..56";
const KILL_AFTER_150_SECONDS: &str = "NameNodeDiskStalled(Active) 5..160; ActiveKilled 155..156";

/// The number of task orders in which each kind of controller has lost an acknowledged edit.
#[derive(Debug, PartialEq, Eq)]
struct Losses {
    shipped: usize,
    reference: usize,
}

const NONE: Losses = Losses { shipped: 0, reference: 0 };

/// Counts the losses. The schedule must also pass all checks.
fn losses(clients: &str, faults: &str) -> Losses {
    let schedule = format!("{clients}; {faults}");
    let count = |options: &[&str]| {
        let loses = |seed: &String| {
            let arguments = [&["--seed", seed, "--schedule", &schedule], options].concat();
            simulate(&arguments).contains("** LostEdit")
        };
        (0..ORDERS).map(|seed| seed.to_string()).filter(loses).count()
    };
    Losses { shipped: count(&[]), reference: count(&["--reference"]) }
}

/// Partitions both NameNodes' hosts from ZooKeeper and from the JournalNodes.
fn outage(seconds: u64) -> String {
    let end = 5 + seconds;
    let of_host = |role| {
        ["ZooKeeper", "JournalNodes"]
            .map(|peers| format!("Partitioned({role}, {peers}, Dropped) 5..{end}"))
    };
    ["Active", "Standby"].map(of_host).concat().join("; ")
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_suspension_loses_edits_of_clients_with_an_unsafe_timeout() {
    for seconds in [32, 57] {
        let Losses { shipped, reference } = losses(UNSAFE, &outage(seconds));
        assert!(shipped > 0 && reference == 0, "{seconds} s: {shipped} and {reference}");
    }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn an_outage_loses_no_edit_with_the_advised_timeout() {
    for seconds in [32, 57, 125] {
        assert_eq!(losses(ADVISED, &outage(seconds)), NONE, "{seconds} s");
    }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_kill_after_a_retry_loses_edits_with_both_kinds_of_controller() {
    let Losses { shipped, reference } = losses(UNSAFE, KILL_AFTER_50_SECONDS);
    assert!(shipped > 0 && reference > 0, "{shipped} and {reference}");
    assert_eq!(losses(&format!("{ADVISED}; Hadoop 2"), KILL_AFTER_50_SECONDS), NONE);
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn the_failover_from_a_stall_prevents_the_loss_of_a_late_kill() {
    let Losses { shipped, reference } = losses(ADVISED, KILL_AFTER_150_SECONDS);
    assert!(shipped == 0 && reference > 0, "{shipped} and {reference}");
    assert_eq!(losses("busy; 3 clients without a timeout", KILL_AFTER_150_SECONDS), NONE);
}
