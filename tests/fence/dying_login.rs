//! The ssh connection that was prepared for a failover breaks in the middle of fencing.

use std::fs;

use system_tests::ssh::Victim;
use test_support::proxy::Proxy;

use crate::fixture::{Case, proof, sshfence_at, target};

/// The distance in bytes between the break points. It is less than one message of the shell.
const STEP_BYTES: usize = 200;

/// New logins are refused at first, so the result depends only on the prepared login.
#[tokio::test]
async fn a_ready_login_that_dies_at_any_step_neither_fakes_a_death_nor_delays_one() {
    let case = Case::new();
    let sshd = case.sshd();
    let proxy = Proxy::start(([127, 0, 0, 1], sshd.port())).unwrap();
    let fencer = sshfence_at(proxy.address().port(), case.options());
    let keys = case.path().join("authorized_keys");
    let accepted = fs::read(&keys).unwrap();
    let mut cuts = 0;
    loop {
        let mut victim = Victim::start().unwrap();
        let target = target(victim.port());
        let ready = fencer.begin_ahead(&target).await;
        fs::write(&keys, "").unwrap();
        proxy.set_byte_limit(cuts * STEP_BYTES);
        let report = fencer.fence_with(Some(ready), fencer.begin(&target), &target).await;
        let was_cut = proxy.remove_byte_limit();
        fs::write(&keys, &accepted).unwrap();
        if report.fenced_by.is_some() {
            assert!(!victim.answers(), "cut {cuts}: {report}");
        }
        proof(&fencer.fence(&target).await);
        assert_eq!(victim.killed_by().unwrap(), Some(9), "cut {cuts}");
        if !was_cut {
            break;
        }
        cuts += 1;
    }
    assert!(cuts > 3, "{cuts}");
}
