use std::io::ErrorKind;
use std::ops::Range;
use std::process::Command;

use anyhow::{Context, Result, bail};

use super::slow_link::QUEUE;
use super::{LabHost, SlowLink};

/// A set of firewall rules that can be removed without affecting other rules, even identical rules.
#[derive(Debug, Default)]
pub struct PacketFilter {
    /// The namespace and the text of each rule.
    rules: Vec<(String, String)>,
    slow_links: Vec<SlowLink>,
}

impl PacketFilter {
    /// Silently drops the TCP packets from one host to another, on one port or on all ports.
    pub fn drop_packets(&mut self, from: &LabHost, to: &LabHost, port: Option<u16>) -> Result<()> {
        // The `mangle` table comes first, so a packet that is dropped is never also rejected.
        self.add(to, format!("INPUT -t mangle {} -j DROP", selector(from, port)))
    }

    /// Lets connections to a port open, but silently drops their data.
    pub fn drop_payload(&mut self, from: &LabHost, to: &LabHost, port: u16) -> Result<()> {
        let selector = selector(from, Some(port));
        self.add(to, format!("INPUT -t mangle {selector} --tcp-flags PSH PSH -j DROP"))
    }

    /// Silently drops a random share of the packets from one host to another.
    pub fn drop_share(&mut self, from: &LabHost, to: &LabHost, percent: u32) -> Result<()> {
        let share = f64::from(percent) / 100.0;
        let chance = format!("-m statistic --mode random --probability {share:.2}");
        self.add(to, format!("INPUT -t mangle -s {} {chance} -j DROP", from.address))
    }

    /// Answers the TCP packets from one host to another with a reset.
    pub fn reject_packets(
        &mut self,
        from: &LabHost,
        to: &LabHost,
        port: Option<u16>,
    ) -> Result<()> {
        // The resets from the rule for the opposite direction must pass.
        let action = "-m tcp --tcp-flags RST NONE -j REJECT --reject-with tcp-reset";
        self.add(to, format!("INPUT {} {action}", selector(from, port)))
    }

    /// Like [`Self::reject_packets`] for all ports, but also discards resets, so `to` does not learn
    /// that its connections are gone.
    pub fn reject_and_hide_resets(&mut self, from: &LabHost, to: &LabHost) -> Result<()> {
        self.add(to, format!("INPUT {} -j REJECT --reject-with tcp-reset", selector(from, None)))
    }

    /// Delays each packet to or from a host by a random time. A host can have only one delay.
    pub fn delay_packets(&mut self, host: &LabHost, delay_ms: Range<u64>) -> Result<()> {
        self.slow_links.push(SlowLink::of(host, delay_ms, 0)?);
        let action = format!("-t mangle -j NFQUEUE --queue-num {QUEUE} --queue-bypass");
        self.add(host, format!("PREROUTING -i eth0 {action}"))?;
        self.add(host, format!("POSTROUTING -o eth0 {action}"))
    }

    /// Removes the rules.
    pub fn remove(self) -> Result<()> {
        self.rules.iter().try_for_each(|(namespace, rule)| change_rule(namespace, "-D", rule))
    }

    fn add(&mut self, host: &LabHost, rule: String) -> Result<()> {
        change_rule(&host.namespace, "-A", &rule)?;
        self.rules.push((host.namespace.clone(), rule));
        Ok(())
    }
}

fn selector(from: &LabHost, port: Option<u16>) -> String {
    let ports = port.map(|port| format!("-m multiport --ports {port}")).unwrap_or_default();
    format!("-s {} -p tcp {ports}", from.address)
}

fn change_rule(namespace: &str, action: &str, rule: &str) -> Result<()> {
    iptables(namespace, &[action].into_iter().chain(rule.split_whitespace()).collect::<Vec<_>>())
}

fn iptables(namespace: &str, args: &[&str]) -> Result<()> {
    let command = [&["netns", "exec", namespace, "iptables", "-w"], args].concat();
    let output = match Command::new("ip").args(&command).output() {
        Err(error) if error.kind() == ErrorKind::NotFound => {
            bail!("ip is not installed: apt-get install iproute2")
        }
        output => output.context("run ip")?,
    };
    if !output.status.success() {
        let why = String::from_utf8_lossy(&output.stderr).trim().to_owned();
        bail!("iptables {}: {why}; is it installed? apt-get install iptables", args.join(" "));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;
    use std::net::{TcpListener, TcpStream, ToSocketAddrs, UdpSocket};
    use std::time::{Duration, Instant};

    use super::*;
    use crate::lab::Lab;

    /// Fewer than a socket's buffer holds.
    const PACKETS: usize = 200;
    const PORT: u16 = 4000;

    /// Sends `PACKETS` packets from `a` to `b`. Returns the received ones, and the time to the
    /// first.
    fn received(lab: &Lab) -> Result<(Vec<u32>, Duration)> {
        let a = lab.host("a")?;
        let b = lab.host("b")?;
        let receiver = b.inside(|| Ok(UdpSocket::bind(("0.0.0.0", PORT))?))?;
        receiver.set_read_timeout(Some(Duration::from_millis(600)))?;
        let begun = Instant::now();
        let to = b.address.clone();
        a.inside(move || {
            let sender = UdpSocket::bind(("0.0.0.0", 0))?;
            for number in 0..u32::try_from(PACKETS)? {
                sender.send_to(&number.to_be_bytes(), (to.as_str(), PORT))?;
            }
            Ok(())
        })?;
        let mut numbers = Vec::new();
        let mut first = None;
        let mut bytes = [0; 4];
        while numbers.len() < PACKETS {
            match receiver.recv(&mut bytes) {
                Ok(_) => {
                    first.get_or_insert_with(|| begun.elapsed());
                    numbers.push(u32::from_be_bytes(bytes));
                }
                // The exit of another test's process interrupted the call.
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(_) => break,
            }
        }
        Ok((numbers, first.unwrap_or_default()))
    }

    fn with_two_hosts(test: impl FnOnce(&Lab) -> Result<()>) {
        let folder = tempfile::tempdir().unwrap();
        let lab = Lab::create(folder.path(), &["a", "b"]).unwrap();
        // A burst to a neighbour that is not known yet is cut short.
        let port = lab.host("b").unwrap().inside(|| Ok(TcpListener::bind(("0.0.0.0", PORT))?));
        let _port = port.unwrap();
        let to = lab.host("b").unwrap().address.clone();
        let call = move || Ok(TcpStream::connect((to.as_str(), PORT))?);
        lab.host("a").unwrap().inside(call).unwrap();
        test(&lab).unwrap();
    }

    #[test]
    #[ignore = "needs root: `scripts/test all`"]
    fn a_share_of_the_packets_is_lost_until_the_filter_is_removed() {
        with_two_hosts(|lab| {
            let mut filter = PacketFilter::default();
            filter.drop_share(lab.host("a")?, lab.host("b")?, 30)?;
            let arrived = received(lab)?.0.len();
            assert!((PACKETS / 2..PACKETS * 9 / 10).contains(&arrived), "{arrived}");
            filter.remove()?;
            assert_eq!(received(lab)?.0.len(), PACKETS);
            Ok(())
        });
    }

    #[test]
    #[ignore = "needs root: `scripts/test all`"]
    fn delay_reorders_packets_without_loss() {
        with_two_hosts(|lab| {
            let mut filter = PacketFilter::default();
            filter.delay_packets(lab.host("a")?, 50..150)?;
            let (numbers, first) = received(lab)?;
            assert!(first >= Duration::from_millis(50), "{first:?}");
            assert_eq!(numbers.len(), PACKETS);
            assert!(!numbers.is_sorted(), "none was overtaken");
            filter.remove()?;
            let (numbers, first) = received(lab)?;
            assert!(numbers.len() == PACKETS && numbers.is_sorted());
            assert!(first < Duration::from_millis(50), "{first:?}");
            Ok(())
        });
    }

    #[test]
    #[ignore = "needs root: `scripts/test all`"]
    fn overlapping_filters_are_removed_independently() {
        with_two_hosts(|lab| {
            let a = lab.host("a")?;
            let b = lab.host("b")?;
            let (to, timeout) =
                (format!("{}:{PORT}", b.address).parse()?, Duration::from_millis(300));
            let error = || a.inside(|| Ok(TcpStream::connect_timeout(&to, timeout).err()));
            let mut filters: [PacketFilter; 3] = Default::default();
            filters[2].reject_packets(a, b, Some(PORT))?;
            filters[2].reject_packets(b, a, Some(PORT))?;
            filters[0].drop_packets(a, b, None)?;
            filters[1].drop_packets(a, b, None)?;
            let kinds = [ErrorKind::TimedOut, ErrorKind::TimedOut, ErrorKind::ConnectionRefused];
            for (filter, kind) in filters.into_iter().zip(kinds) {
                assert_eq!(error()?.map(|error| error.kind()), Some(kind));
                filter.remove()?;
            }
            assert!(error()?.is_none());
            Ok(())
        });
    }

    #[test]
    #[ignore = "needs root: `scripts/test all`"]
    fn blocking_ports_leaves_other_ports_reachable() {
        with_two_hosts(|lab| {
            let b = lab.host("b")?;
            let listen = |port| b.inside(move || Ok(TcpListener::bind(("0.0.0.0", port))?));
            let _listeners = (listen(2181)?, listen(8485)?);
            let mut filter = PacketFilter::default();
            filter.drop_packets(lab.host("a")?, b, Some(2181))?;
            let reaches = |port: u16| {
                let to =
                    (b.address.as_str(), port).to_socket_addrs()?.next().context("no address")?;
                let limit = Duration::from_millis(300);
                lab.host("a")?.inside(move || Ok(TcpStream::connect_timeout(&to, limit).is_ok()))
            };
            assert!(!reaches(2181)? && reaches(8485)?);
            filter.remove()?;
            assert!(reaches(2181)?);
            Ok(())
        });
    }
}
