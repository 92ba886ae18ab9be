//! Checks the expected results in `testdata/cases.txt`, which were compared with the results of
//! Java 17.

use std::process::Command;

use hadoop_conf::keystore::Passwords;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};

use super::verifier::check_server;
use super::{HostCheck, Names, TrustSource, Wildcard};

#[test]
fn chains_and_host_names_get_the_verdicts_of_java_17() {
    let directory = tempfile::tempdir().unwrap();
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/src/tls/testdata/make-cases");
    let made = Command::new(script).current_dir(&directory).output().unwrap();
    assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
    let path = directory.path().join("root.pem");
    let trust = TrustSource { path, passwords: Passwords::default() }.read().unwrap();
    let cases = String::from_utf8(made.stdout).unwrap();
    assert!(cases.lines().count() > 100, "{cases}");
    let mut differences = Vec::new();
    for case in cases.lines() {
        let [line, verdicts, host] = case.split(' ').collect::<Vec<_>>()[..] else { panic!() };
        let chain = CertificateDer::pem_file_iter(directory.path().join(format!("{line}.pem")));
        let chain: Vec<_> = chain.unwrap().map(Result::unwrap).collect();
        let name = ServerName::try_from(host).unwrap();
        let check =
            |rule| check_server(&trust, rule, &chain[0], &chain[1..], &name, UnixTime::now());
        let default = check((HostCheck::Named, Wildcard::AnyDepth));
        let found = [
            default.is_ok(),
            check((HostCheck::Named, Wildcard::OneLevel)).is_ok(),
            check((HostCheck::Anybody, Wildcard::AnyDepth)).is_ok()
                && Names::read(&chain[0]).unwrap().fit_zookeeper(host),
        ];
        let found = String::from_iter(found.map(|is_accepted| if is_accepted { 'y' } else { 'n' }));
        if found != verdicts.replace('!', "n") {
            differences.push(format!("line {line}: {found} instead of {verdicts}: {default:?}"));
        }
    }
    assert!(differences.is_empty(), "{differences:#?}");
}
