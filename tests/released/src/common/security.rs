//! The security items of `hadoop-common`.

mod keystore {
    use std::io;
    use std::path::{Path, PathBuf};

    use hadoop_common::keystore::{Identity, KeyStore, KeyStoreError, Passwords, Problem, Secret};

    fields!(Identity { chain: Vec<_>, key: _ });
    fields!(KeyStore { identities: Vec<Identity>, imported: Vec<_>, secrets: Vec<Secret> });
    fields!(KeyStoreError { path: PathBuf, problem: Problem });
    fields!(Passwords { store: Option<String>, key: Option<String> });
    variants!(Problem:
        Read, Unknown, Damaged, NoPassword, WrongPassword, WrongKeyPassword, EncryptedPem,
    );
    fields!(Secret { alias: String, .. });
    signatures! {
        KeyStore::read(&Path, &Passwords) -> Result<KeyStore, KeyStoreError>;
        KeyStore::read_pem_pair(&Path, &Path) -> Result<KeyStore, KeyStoreError>;
        KeyStore::trusted(&KeyStore) -> _;
        Passwords::one(&str) -> Passwords;
        Problem::Read(io::Error) -> Problem;
        Problem::Damaged(String) -> Problem;
        Secret::open(&Secret, &str) -> Result<String, Problem>;
    }
}

mod security {
    use std::collections::BTreeMap;
    use std::io;
    use std::net::IpAddr;
    use std::path::PathBuf;
    use std::sync::Arc;
    use std::time::Duration;

    use hadoop_common::conf::{ConfError, Configuration, Environment};
    use hadoop_common::security::{
        ADMINISTRATORS, AccessControlList, AuthToLocal, Authentication, CachedGroups, GroupMapping,
        HostNames, KerberosCause, KerberosError, KerberosName, MachineList, Mechanism, NameError,
        NoGroups, PrincipalPattern, SecurityError, ServerPrincipal, ServiceAuthorization,
        SystemGroups, SystemHostNames, UnknownProtection, default_realm,
    };

    constant!(ADMINISTRATORS: &str);
    variants!(Authentication: Simple, Kerberos);
    variants!(KerberosCause:
        KdcUnreachable, UnknownClient, UnknownServer, WrongKey, ClockSkew, Expired, Other,
    );
    variants!(KerberosError: NotBuiltIn, NoHost, Keytab, NoKey, Login, NoTicket, Target);
    fields!(KerberosError::NoHost { principal: String });
    fields!(KerberosError::Keytab { path: PathBuf, source: Arc<io::Error> });
    fields!(KerberosError::NoKey { path: PathBuf, reason: String });
    fields!(KerberosError::Login { principal: String, reason: String, trouble: KerberosCause });
    fields!(KerberosError::NoTicket { reason: String });
    fields!(KerberosError::Target { target: String, reason: String, trouble: KerberosCause });
    fields!(KerberosName { service: String, host: Option<String>, realm: Option<String> });
    variants!(Mechanism: Hadoop, Mit);
    variants!(NameError: Malformed, NoMatchingRule, NonSimple, BadFormat, BadReplacement);
    fields!(NameError::NonSimple { name: String, rule: String });
    fields!(NameError::BadFormat { format: String, parameter: String, last: usize });
    fields!(NameError::BadReplacement { pattern: String, reason: String });
    variants!(SecurityError:
        Conf, UnknownAuthentication, UnknownMechanism, BadRule, BadPattern, UnknownProtection,
        Kerberos, BadAddressRange,
    );
    fields!(SecurityError::UnknownAuthentication { value: String });
    fields!(SecurityError::UnknownMechanism { value: String });
    fields!(SecurityError::BadRule { rule: String, reason: String });
    fields!(SecurityError::BadPattern { key: String, pattern: String });
    fields!(SecurityError::BadAddressRange { key: String, entry: String });
    fields!(UnknownProtection { 0: String });
    signatures! {
        AccessControlList::of_administrators(&Configuration)
            -> Result<AccessControlList, ConfError>;
        AccessControlList::parse(&str) -> AccessControlList;
        AccessControlList::admits(&AccessControlList, &str, &dyn GroupMapping) -> bool;
        AuthToLocal::new(&str, Mechanism, &str) -> Result<AuthToLocal, SecurityError>;
        AuthToLocal::from_configuration(&Configuration, Option<&str>)
            -> Result<AuthToLocal, SecurityError>;
        AuthToLocal::short_name(&AuthToLocal, &str) -> Result<String, NameError>;
        Authentication::from_configuration(&Configuration) -> Result<Authentication, SecurityError>;
        Authentication::is_secure(Authentication) -> bool;
        Authentication::label(Authentication) -> &'static str;
        CachedGroups::from_configuration(&Configuration, Arc<dyn GroupMapping>)
            -> Result<CachedGroups, ConfError>;
        KerberosError::may_pass(&KerberosError) -> bool;
        KerberosName::parse(&str) -> Result<KerberosName, NameError>;
        MachineList::parse(&str, &str, &dyn HostNames) -> Result<MachineList, SecurityError>;
        MachineList::includes(&MachineList, IpAddr) -> bool;
        NameError::Malformed(String) -> NameError;
        NameError::NoMatchingRule(String) -> NameError;
        PrincipalPattern::new(&str) -> PrincipalPattern;
        PrincipalPattern::has_host_variable(&PrincipalPattern) -> bool;
        PrincipalPattern::on_host(&PrincipalPattern, &str, &dyn HostNames) -> String;
        PrincipalPattern::at_address(&PrincipalPattern, IpAddr, &dyn HostNames) -> String;
        SecurityError::Conf(ConfError) -> SecurityError;
        SecurityError::UnknownProtection(UnknownProtection) -> SecurityError;
        SecurityError::Kerberos(KerberosError) -> SecurityError;
        SecurityError::key(&SecurityError) -> Option<&str>;
        ServerPrincipal::from_configuration(&Configuration, &str, Option<String>)
            -> Result<ServerPrincipal, SecurityError>;
        ServerPrincipal::check(&ServerPrincipal, &str, IpAddr, &dyn HostNames)
            -> Result<String, String>;
        ServiceAuthorization::from_configuration(&Configuration, Arc<dyn GroupMapping>, Arc<dyn HostNames>)
            -> Result<ServiceAuthorization, SecurityError>;
        ServiceAuthorization::is_enabled(&ServiceAuthorization) -> bool;
        ServiceAuthorization::authorize(&ServiceAuthorization, Option<&str>, Option<&str>, IpAddr)
            -> Result<(), String>;
        SystemHostNames::new() -> SystemHostNames;
        default_realm(&Environment) -> Option<String>;
    }
}

mod tls {
    use std::net::IpAddr;
    use std::path::PathBuf;
    use std::time::Duration;

    use hadoop_common::conf::{ConfError, Configuration};
    use hadoop_common::keystore::{KeyStoreError, Passwords};
    use hadoop_common::tls::{
        CallerVerifier, HostCheck, IdentitySource, Names, Renewed, SslResource, TlsError, Trust,
        TrustSource, Weakness, Wildcard, client_config, explain, first_end, is_own_key,
        pem_authorities, pem_identity, reload_interval,
    };

    variants!(HostCheck: Named, NamedOrLocal, Anybody);
    variants!(IdentitySource: KeyStore, Pem);
    fields!(IdentitySource::KeyStore { path: PathBuf, passwords: Passwords });
    fields!(IdentitySource::Pem { certificate: PathBuf, key: PathBuf });
    fields!(SslResource { name: String, conf: Configuration, .. });
    variants!(TlsError: KeyStore, NoIdentity, NobodyTrusted, Unusable);
    fields!(TrustSource { path: PathBuf, passwords: Passwords });
    fields!(Weakness { found: String, remedy: String });
    variants!(Wildcard: AnyDepth, OneLevel);
    signatures! {
        CallerVerifier::new(Trust) -> CallerVerifier;
        IdentitySource::certified_key(&IdentitySource) -> Result<_, TlsError>;
        IdentitySource::files(&IdentitySource) -> Vec<PathBuf>;
        IdentitySource::weakness(&IdentitySource) -> Result<Option<Weakness>, TlsError>;
        Names::read(&_) -> Option<Names>;
        Names::fit_zookeeper(&Names, &str) -> bool;
        Names::do_not_fit(&Names, &_) -> _;
        SslResource::read(&Configuration, &str, &'static str)
            -> Result<Option<SslResource>, ConfError>;
        SslResource::within(&Configuration, String, &'static str) -> SslResource;
        SslResource::value(&SslResource, &str) -> Result<Option<String>, ConfError>;
        SslResource::store(&SslResource, &str) -> Result<Option<(PathBuf, Passwords)>, ConfError>;
        TlsError::KeyStore(KeyStoreError) -> TlsError;
        TlsError::NoIdentity(String) -> TlsError;
        TlsError::NobodyTrusted(String) -> TlsError;
        TlsError::Unusable(String) -> TlsError;
        Trust::of_system() -> Result<Trust, TlsError>;
        TrustSource::read(&TrustSource) -> Result<Trust, TlsError>;
        TrustSource::weakness(&TrustSource) -> Result<Option<Weakness>, TlsError>;
        client_config(Trust, Option<&IdentitySource>, (HostCheck, Wildcard)) -> Result<_, TlsError>;
        explain(&_, &str) -> Option<String>;
        first_end(&[_]) -> Option<i64>;
        is_own_key(&str) -> bool;
        pem_authorities(&Configuration) -> Result<Option<TrustSource>, ConfError>;
        pem_identity(&Configuration) -> Result<Option<IdentitySource>, ConfError>;
        reload_interval(&Configuration) -> Result<Option<Duration>, ConfError>;
    }
}
