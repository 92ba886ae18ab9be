use std::time::Duration;

use super::{
    address::HostPort,
    configuration::Configuration,
    error::ConfError,
    values::{
        TimeUnit, java_trim, parse_boolean, parse_duration, parse_float, parse_int, parse_long,
        parse_long_bytes, trimmed_strings,
    },
};

/// Describes a valid duration. Hadoop's daemons read many durations as plain integers, and exit if
/// such a value has a unit.
fn duration_form(unit: TimeUnit) -> String {
    let unit = format!("{unit:?}").to_lowercase();
    format!(
        "duration in {unit}, as a whole number (a unit such as ms, s or m is safe only in a key \
         that Hadoop does not read)"
    )
}

/// Typed getters. A key that has neither a value nor a built-in default results in
/// [`ConfError::Missing`]. The `_or` variants take the default as an argument, like Hadoop's
/// getters.
impl Configuration {
    /// Returns the trimmed value, which may be empty, or `None` if the key is not set.
    pub fn trimmed(&self, key: &str) -> Result<Option<String>, ConfError> {
        Ok(self.string(key)?.map(|value| java_trim(&value).to_owned()))
    }

    /// Returns the trimmed value of a key that must be set.
    pub fn required(&self, key: &str) -> Result<String, ConfError> {
        self.trimmed(key)?.ok_or_else(|| ConfError::Missing { key: key.to_owned() })
    }

    /// Reads a 32-bit integer, in decimal or `0x` hexadecimal. Overflow is an error.
    pub fn int(&self, key: &str) -> Result<i32, ConfError> {
        self.parsed(key, "an integer from -2147483648 to 2147483647", parse_int)
    }

    /// Like [`Configuration::int`], with a default.
    pub fn int_or(&self, key: &str, default: i32) -> Result<i32, ConfError> {
        self.unless_unset(key, default, Self::int)
    }

    /// Reads a 64-bit integer, in decimal or `0x` hexadecimal. Overflow is an error.
    pub fn long(&self, key: &str) -> Result<i64, ConfError> {
        self.parsed(key, "a 64-bit integer", parse_long)
    }

    /// Like [`Configuration::long`], with a default.
    pub fn long_or(&self, key: &str, default: i64) -> Result<i64, ConfError> {
        self.unless_unset(key, default, Self::long)
    }

    /// A number of bytes, with an optional k, m, g, t, p or e (powers of 1024).
    pub fn long_bytes(&self, key: &str) -> Result<i64, ConfError> {
        let form = "a size in bytes, as a whole number (a suffix such as k, m or g is safe only \
                    in a key that Hadoop does not read)";
        // Hadoop reads some sizes as plain integers, which may be hexadecimal.
        self.parsed(key, form, |text| parse_long(text).or_else(|| parse_long_bytes(text)))
    }

    /// Like [`Configuration::long_bytes`], with a default.
    pub fn long_bytes_or(&self, key: &str, default: i64) -> Result<i64, ConfError> {
        self.unless_unset(key, default, Self::long_bytes)
    }

    /// Reads a floating-point number.
    pub fn float(&self, key: &str) -> Result<f64, ConfError> {
        self.parsed(key, "a decimal number", parse_float)
    }

    /// Reads `true` or `false`, ignoring case. As in Hadoop, a missing or unrecognized value yields
    /// `default`.
    pub fn boolean_or(&self, key: &str, default: bool) -> Result<bool, ConfError> {
        let value = self.trimmed(key)?.filter(|value| !value.is_empty());
        let Some(value) = value else { return Ok(default) };
        Ok(parse_boolean(&value).unwrap_or_else(|| {
            let origin = self.place(key);
            tracing::warn!(
                "{key} = {value:?}, set by {origin}, is neither true nor false; using the \
                 default, {default}"
            );
            default
        }))
    }

    /// Like [`Configuration::boolean_or`], using the key's built-in default, or `false` if it has
    /// none.
    pub fn boolean(&self, key: &str) -> Result<bool, ConfError> {
        let default = super::defaults::value(key).and_then(parse_boolean).unwrap_or(false);
        self.boolean_or(key, default)
    }

    /// Reads a duration: an integer followed by ns, us, ms, s, m, h or d. A number without a suffix
    /// is in `default_unit`. Negative durations are rejected; see [`Configuration::duration_in`].
    pub fn duration(&self, key: &str, default_unit: TimeUnit) -> Result<Duration, ConfError> {
        let read = |text: &str| {
            // Hadoop reads some durations as plain integers, which may be hexadecimal.
            let decimal = parse_long(text).map(|number| number.to_string());
            let text = decimal.as_deref().unwrap_or(text);
            let nanos = parse_duration(text, default_unit, TimeUnit::Nanoseconds)?;
            let millis = parse_duration(text, default_unit, TimeUnit::Milliseconds)?;
            // Nanoseconds overflow after 292 years. Longer durations use milliseconds.
            match u64::try_from(nanos).ok()? {
                nanos if nanos < i64::MAX as u64 => Some(Duration::from_nanos(nanos)),
                _ => Some(Duration::from_millis(u64::try_from(millis).ok()?)),
            }
        };
        self.parsed(key, &format!("a non-negative {}", duration_form(default_unit)), read)
    }

    /// Like [`Configuration::duration`], with a default.
    pub fn duration_or(
        &self,
        key: &str,
        default_unit: TimeUnit,
        default: Duration,
    ) -> Result<Duration, ConfError> {
        self.unless_unset(key, default, |conf, key| conf.duration(key, default_unit))
    }

    /// Reads a duration as a number of `unit`s, which may be negative. A value without a suffix is
    /// taken to be in `unit`.
    pub fn duration_in(&self, key: &str, unit: TimeUnit) -> Result<i64, ConfError> {
        self.parsed(key, &format!("a {}", duration_form(unit)), |text| {
            parse_duration(text, unit, unit)
        })
    }

    /// A comma-separated list: trimmed, without empty items or duplicates; empty if not set.
    pub fn strings(&self, key: &str) -> Result<Vec<String>, ConfError> {
        Ok(self.string(key)?.map(|value| trimmed_strings(&value)).unwrap_or_default())
    }

    /// Reads an address without resolving it. The port defaults to `default_port`.
    pub fn socket_address(&self, key: &str, default_port: u16) -> Result<HostPort, ConfError> {
        self.parse_address(key, default_port, &self.required(key)?)
    }

    /// Like [`Configuration::socket_address`], but returns `None` if the key is unset or empty.
    pub fn optional_address(
        &self,
        key: &str,
        default_port: u16,
    ) -> Result<Option<HostPort>, ConfError> {
        let text = self.trimmed(key)?.filter(|text| !text.is_empty());
        text.map(|text| self.parse_address(key, default_port, &text)).transpose()
    }

    /// Returns the address to listen on: the value of `address_key`, with the host replaced by the
    /// value of `bind_host_key` if that key is set. Java: the four-argument
    /// `Configuration.getSocketAddr`.
    pub fn bind_address(
        &self,
        bind_host_key: &str,
        address_key: &str,
        default_port: u16,
    ) -> Result<HostPort, ConfError> {
        let address = self.socket_address(address_key, default_port)?;
        let bind_host = self.trimmed(bind_host_key)?.filter(|host| !host.is_empty());
        let Some(host) = bind_host else { return Ok(address) };
        // Hadoop passes a bind host straight to the resolver, so `::` and `a_b` are valid.
        Ok(HostPort::parse(&host, address.port).unwrap_or(HostPort { host, ..address }))
    }

    fn parse_address(
        &self,
        key: &str,
        default_port: u16,
        text: &str,
    ) -> Result<HostPort, ConfError> {
        HostPort::parse(text, default_port)
            .map_err(|error| self.bad_value(key, text, &format!("host:port ({})", error.reason)))
    }

    fn unless_unset<T>(
        &self,
        key: &str,
        default: T,
        read: impl Fn(&Self, &str) -> Result<T, ConfError>,
    ) -> Result<T, ConfError> {
        if self.raw(key).is_some() { read(self, key) } else { Ok(default) }
    }

    fn parsed<T>(
        &self,
        key: &str,
        expected: &str,
        parse: impl Fn(&str) -> Option<T>,
    ) -> Result<T, ConfError> {
        let value = self.string(key)?.ok_or_else(|| ConfError::Missing { key: key.to_owned() })?;
        parse(&value).ok_or_else(|| self.bad_value(key, &value, expected))
    }

    /// Returns the error for a value that does not have the expected form.
    pub fn bad_value(&self, key: &str, value: &str, expected: &str) -> ConfError {
        ConfError::BadValue {
            key: key.to_owned(),
            value: value.to_owned(),
            origin: self.place(key),
            expected: expected.to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::Environment;

    fn conf(key: &str, value: &str) -> Configuration {
        let mut conf = Configuration::empty(Environment::empty());
        conf.set(key, value, "hdfs-site.xml");
        conf
    }

    #[test]
    fn a_bad_value_names_key_value_file_and_form() {
        let error =
            conf("dfs.journalnode.handler.count", "5k").int("dfs.journalnode.handler.count");
        let message = error.unwrap_err().to_string();
        for part in ["dfs.journalnode.handler.count", "5k", "hdfs-site.xml", "an integer"] {
            assert!(message.contains(part), "{message}");
        }
    }

    #[test]
    fn a_missing_value_is_an_error_or_the_callers_default() {
        let conf = conf("present", "1");
        assert!(matches!(conf.int("absent"), Err(ConfError::Missing { .. })));
        assert_eq!(conf.int_or("absent", 7).unwrap(), 7);
        assert_eq!(conf.int_or("present", 7).unwrap(), 1);
        assert_eq!(conf.long_or("absent", 7).unwrap(), 7);
        assert_eq!(conf.long_bytes_or("absent", 7).unwrap(), 7);
        let default = Duration::from_secs(3);
        assert_eq!(conf.duration_or("absent", TimeUnit::Seconds, default).unwrap(), default);
    }

    /// Hadoop also throws for these values, because an empty value is not the same as an unset key.
    #[test]
    fn an_empty_value_is_not_a_number() {
        assert!(matches!(conf("k", "").int_or("k", 7), Err(ConfError::BadValue { .. })));
    }

    #[test]
    fn an_invalid_boolean_takes_the_default() {
        for default in [true, false] {
            assert_eq!(conf("k", "yes").boolean_or("k", default).unwrap(), default);
            assert_eq!(conf("k", "").boolean_or("k", default).unwrap(), default);
            assert!(conf("k", " TRUE ").boolean_or("k", default).unwrap());
        }
        let key = "dfs.journalnode.enable.sync";
        assert!(conf(key, "maybe").boolean(key).unwrap(), "its built-in default is true");
        assert!(!conf("k", "maybe").boolean("k").unwrap());
    }

    #[test]
    fn durations_may_not_be_negative_unless_the_caller_says_so() {
        assert_eq!(
            conf("k", "2m").duration("k", TimeUnit::Milliseconds).unwrap(),
            Duration::from_secs(120)
        );
        assert_eq!(
            conf("k", "20").duration("k", TimeUnit::Milliseconds).unwrap(),
            Duration::from_millis(20)
        );
        assert!(conf("k", "-1").duration("k", TimeUnit::Seconds).is_err());
        assert_eq!(conf("k", "-1").duration_in("k", TimeUnit::Seconds).unwrap(), -1);
        let ages = conf("k", "200000d").duration("k", TimeUnit::Seconds).unwrap();
        assert_eq!(ages, Duration::from_secs(200_000 * 86_400));
    }

    /// JN-143.
    #[test]
    fn the_bind_host_replaces_the_host_and_keeps_the_port() {
        let mut conf = conf("dfs.journalnode.rpc-address", "jn1.example:8485");
        let bind = |conf: &Configuration| {
            let key = ("dfs.journalnode.rpc-bind-host", "dfs.journalnode.rpc-address");
            conf.bind_address(key.0, key.1, 0).unwrap().to_string()
        };
        assert_eq!(bind(&conf), "jn1.example:8485");
        conf.set("dfs.journalnode.rpc-bind-host", "0.0.0.0", "test");
        assert_eq!(bind(&conf), "0.0.0.0:8485");
        conf.set("dfs.journalnode.rpc-address", "jn1.example", "test");
        assert_eq!(bind(&conf), "0.0.0.0:0", "without a port, any free one");
    }

    #[test]
    fn a_bad_address_says_what_an_address_is() {
        let error = conf("k", "nn_1:8020").socket_address("k", 0).unwrap_err().to_string();
        assert!(error.contains("host:port") && error.contains("'_'"), "{error}");
    }
}
