//! The clocks of the hosts. Timers use the clock of the runtime, which all hosts share.

use std::net::IpAddr;
use std::time::Duration;

use super::state::with;
use super::uptime;
use crate::seed::Seed;

/// The clocks of one host.
#[derive(Clone, Copy, Debug)]
pub(in crate::ha) struct Clock {
    /// How far the time of day is ahead.
    pub(in crate::ha) offset: Duration,
    /// The time for which the host has been up when a run begins.
    initial_uptime: Duration,
    /// The speed of the boot clock, which measures leases.
    speed_percent: u32,
}

impl Clock {
    const EXACT: Self = Self {
        offset: Duration::ZERO,
        initial_uptime: Duration::from_secs(3600),
        speed_percent: 100,
    };

    /// Gives a host clocks of its own. Until then, the host's clocks are exact.
    pub(in crate::ha) fn skew(host: IpAddr, seed: &mut Seed) {
        let max_offset_ms = seed.pick(&[50, 30_000, 7_200_000]);
        let clock = Self {
            offset: seed.millis(0, max_offset_ms),
            initial_uptime: seed.millis(10_000, 100_000_000),
            speed_percent: seed.pick(&[95, 100, 105]),
        };
        with(|kernel| kernel.clocks.insert(host, clock));
    }

    pub(in crate::ha) fn of(host: IpAddr) -> Self {
        with(|kernel| kernel.clocks.get(&host).copied()).unwrap_or(Self::EXACT)
    }

    pub(in crate::ha) fn since_boot(self) -> Duration {
        self.initial_uptime + uptime() * self.speed_percent / 100
    }
}
