//! The time after which an HDFS client sends a call again.

pub(crate) const PING_KEY: &str = "ipc.client.ping";
pub(crate) const PING_INTERVAL_KEY: &str = "ipc.ping.interval";

/// A group of Hadoop releases whose HDFS clients have identical timeout behavior.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, derive_more::Display)]
pub(crate) enum ClientGeneration {
    /// There is no RPC timeout. A client's call times out only if pings are disabled.
    #[display("Hadoop before 2.7.3")]
    NoTimeout,
    /// The daemons use the RPC timeout, and the HDFS client ignores it. They can therefore have
    /// different timeouts with the same site files.
    #[display("Hadoop 2.7.3 to 2.7.7")]
    PingOnly,
    /// The RPC timeout works, but is disabled by default.
    #[display("Hadoop 2.8 to 3.3")]
    OptionalTimeout,
    /// The RPC timeout is two minutes by default.
    #[display("Hadoop 3.4 and later")]
    TimeoutByDefault,
}

impl ClientGeneration {
    pub(crate) const ALL: [Self; 4] =
        [Self::NoTimeout, Self::PingOnly, Self::OptionalTimeout, Self::TimeoutByDefault];

    /// Parses a version such as `3.4.3` or `2.6.0-cdh5.16.2`.
    pub(crate) fn of_version(version: &str) -> Option<Self> {
        let mut numbers = version.split(['.', '-']).map(|number| number.parse::<u32>().ok());
        Some(match (numbers.next()??, numbers.next()??, numbers.next().flatten().unwrap_or(0)) {
            release if release < (2, 7, 3) => Self::NoTimeout,
            release if release < (2, 8, 0) => Self::PingOnly,
            release if release < (3, 4, 0) => Self::OptionalTimeout,
            _ => Self::TimeoutByDefault,
        })
    }
}
