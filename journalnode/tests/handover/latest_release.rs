//! Reloads between the real binary of the latest release and this build.

use std::fs;
use std::net::TcpStream;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use rustix::process::Signal;
use tokio::runtime::Runtime;

use super::support::{Authority, ConfigDir, Node, site_file};
use super::writing::Writing;

fn released_binary() -> PathBuf {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../scripts/lib/release");
    let output = Command::new(script).arg("packages").stderr(Stdio::inherit()).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    Path::new(str::from_utf8(&output.stdout).unwrap().trim()).join("root/usr/bin/journalnode")
}

/// Returns the address of the inspection port that the release has opened most recently.
fn inspection_port(node: &Node) -> String {
    let log = node.log();
    let (_, rest) = log.rsplit_once("inspection service listening on 127.0.0.1:").unwrap();
    format!("127.0.0.1:{}", rest.lines().next().unwrap())
}

#[test]
#[ignore = "builds the latest release"]
fn reloads_keep_every_port_in_both_directions() {
    let (released, built) = (released_binary(), Path::new(env!("CARGO_BIN_EXE_journalnode")));
    let (authority, runtime) = (Authority::new(), Runtime::new().unwrap());
    let vouched = authority.vouch_for("node");
    let own = vouched.https();
    for (policy, inspect_address) in
        [("HTTP_AND_HTTPS", "127.0.0.1:0"), ("HTTPS_ONLY", "127.0.0.1:0"), ("HTTPS_ONLY", "off")]
    {
        let mut settings =
            vec![("dfs.http.policy", policy), ("dfs.journalnode.inspect-address", inspect_address)];
        settings.extend(own.iter().map(|(key, value)| (*key, value.as_str())));
        let config = ConfigDir::new(&settings);
        let link = config.path().join("journalnode");
        let install = |binary: &Path| {
            let _ = fs::remove_file(&link);
            symlink(binary, &link).unwrap();
        };
        install(&released);
        let mut command = Command::new(&link);
        command.env_clear().arg("--config").arg(config.path());
        let mut node = Node::start(command);
        let mut writing = Writing::begin(&node);
        let mut urls = vec![format!("https://{}/live", node.https.unwrap())];
        urls.extend((policy == "HTTP_AND_HTTPS").then(|| format!("http://{}/live", node.http)));
        let mut assert_serves = |is_released: bool, node: &Node| {
            writing.write();
            for url in &urls {
                runtime.block_on(vouched.page(url)).unwrap();
            }
            if is_released {
                assert!(!config.path().join("edits-0.sock").exists());
            } else {
                config.assert_scrubs();
            }
            if inspect_address != "off" {
                assert_eq!(TcpStream::connect(inspection_port(node)).is_ok(), is_released);
            }
        };
        for (binary, is_upgrade) in [(built, true), (&released, false), (built, true)] {
            install(binary);
            // With this value, the new process refuses to take over after it has got the sockets.
            config.write(
                "core-site.xml",
                &site_file(&[("hadoop.http.authentication.type", "simpel")]),
            );
            node.signal(Signal::USR2);
            node.line_with("hand-over failed, this process continues to serve");
            config.write("core-site.xml", &site_file(&[]));
            assert_serves(is_upgrade, &node);

            node.hand_over();
            assert_serves(!is_upgrade, &node);
        }
        writing.assert_all_there(&config);
    }
}
