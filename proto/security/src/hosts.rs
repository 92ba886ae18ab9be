use std::net::IpAddr;

use hadoop_conf::trimmed_strings;
use hadoop_process::host::names::HostNames;
use ipnet::IpNet;

use super::error::SecurityError;

/// A list of hosts by address, address range or name; `*` alone matches every host, an empty list
/// matches none.
///
/// Names are resolved once, when the list is parsed. A name that does not resolve is skipped with a
/// warning. Java: `MachineList`. Unlike in Hadoop, IPv6 ranges are supported.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MachineList {
    all: bool,
    ranges: Vec<IpNet>,
}

impl MachineList {
    /// Reads the comma-separated list that `key` holds.
    pub(crate) fn parse(
        key: &str,
        text: &str,
        names: &dyn HostNames,
    ) -> Result<MachineList, SecurityError> {
        let entries = trimmed_strings(text);
        let mut list = MachineList { all: entries == ["*"], ranges: Vec::new() };
        if list.all {
            return Ok(list);
        }
        for entry in entries {
            if entry.contains('/') {
                let bad =
                    || SecurityError::BadAddressRange { key: key.to_owned(), entry: entry.clone() };
                list.ranges.push(entry.parse().map_err(|_| bad())?);
                continue;
            }
            // Hadoop uses only the first address of a name.
            match entry.parse().ok().or_else(|| names.addresses_of(&entry).first().copied()) {
                Some(address) => list.ranges.push(IpAddr::to_canonical(&address).into()),
                None => tracing::warn!("{key}: host {entry:?} cannot be resolved and is ignored"),
            }
        }
        Ok(list)
    }

    /// Whether the host of this address is in the list.
    pub(crate) fn includes(&self, address: IpAddr) -> bool {
        self.all || self.ranges.iter().any(|range| range.contains(&address.to_canonical()))
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use std::collections::BTreeMap;

    use super::*;

    /// A resolver that is backed by a fixed table.
    #[derive(Debug, Default)]
    pub(crate) struct Names(pub(crate) BTreeMap<String, IpAddr>);

    impl HostNames for Names {
        fn name_of(&self, address: IpAddr) -> String {
            let found = self.0.iter().find(|(_, known)| **known == address);
            found.map_or(address.to_string(), |(name, _)| name.clone())
        }

        fn addresses_of(&self, name: &str) -> Vec<IpAddr> {
            name.parse().ok().or(self.0.get(name).copied()).into_iter().collect()
        }

        fn local_name(&self) -> String {
            "local.example".to_owned()
        }
    }

    fn includes(text: &str, address: &str) -> bool {
        let names = Names([("nn01".to_owned(), "1.2.3.4".parse().unwrap())].into());
        let list = MachineList::parse("k", text, &names).unwrap();
        list.includes(address.parse().unwrap())
    }

    /// JN-036. Compared with Hadoop 3.4.3's MachineList.
    #[test]
    fn lists_are_read_as_java_reads_them() {
        let rows = [
            ("*", true, true),
            ("1.2.3.4", true, false),
            ("1.2.3.0/24", true, true),
            ("1.2.3.4/32", true, false),
            ("1.2.3.5/31", true, true),
            ("*,1.2.3.4", true, false),
            ("", false, false),
            ("unknown.invalid, 1.2.3.4", true, false),
            ("nn01", true, false),
            ("0.0.0.0/0", true, true),
            ("10.0.0.0/8", false, false),
        ];
        for (text, first, second) in rows {
            assert_eq!(
                (includes(text, "1.2.3.4"), includes(text, "1.2.3.5")),
                (first, second),
                "{text:?}"
            );
        }
    }

    #[test]
    fn ipv6_and_mapped_addresses_are_compared_by_value() {
        assert!(includes("1.2.3.4", "::ffff:1.2.3.4"));
        assert!(includes("fe80::/10", "fe80::1"));
        assert!(!includes("fe80::/10", "1.2.3.4"));
        assert!(includes("::1", "0:0:0:0:0:0:0:1"));
    }

    #[test]
    fn a_bad_range_names_its_key() {
        for entry in ["1.2.3.4/33", "nn01/8", "1.2.3.4/", "/8", "1.2.3.4/-1"] {
            let error = MachineList::parse("k.hosts", entry, &Names::default()).unwrap_err();
            assert!(error.to_string().contains(" in k.hosts: expected"), "{error}");
        }
    }
}
