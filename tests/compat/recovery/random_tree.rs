//! Deletes random parts of a random tree, follows the tool's advice, and compares the contents, the
//! attributes and the readers of every path. `RECOVERY_SEED` selects the tree and the accidents.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use hadoop_process::tools::shell::quote;
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use regex::Regex;
use system_tests::federation::{Federation, URI, WAIT_TIMEOUT};
use system_tests::hadoop::{Release, Site, Version};
use system_tests::kerberos::{Kdc, REALM};
use system_tests::process::{WorkDir, wait_until};

const RESTORE: &str = r#"journalnode restore --from "$PLACE""#;
const ARCHIVE: &str = r#"journalnode archive --to "$PLACE""#;

const HISTORIES: &str =
    include_str!("../../../journalnode/backup/src/restore/deleted/planner/tests/replayed.txt");

/// The description of each path.
type Tree = BTreeMap<String, String>;

struct Scenario {
    cluster: Federation,
    random: ChaCha8Rng,
}

#[test]
fn deleted_trees_come_back_as_they_were() {
    WorkDir::run("recovery", |root| run(root, Site::new()));
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn with_hadoop_2_7() {
    let mut site = Site::new();
    site.with_release(Release { hadoop: Version(2, 7, 7), zookeeper: Version(3, 4, 13) });
    WorkDir::run("recovery.2.7", |root| run(root, site));
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn with_kerberos() {
    WorkDir::run("recovery.kerberos", |root| {
        let kdc = Kdc::start(root)?;
        let mut site = system_tests::cluster::secure_site(&kdc)?;
        // The DataNodes share a JVM, and therefore a login.
        site.set("dfs.datanode.kerberos.principal", format!("dn/localhost@{REALM}"))
            .set("dfs.datanode.keytab.file", kdc.keytab("dn", &["dn/localhost"])?.display())
            .set("ignore.secure.ports.for.testing", true);
        run(root, site)
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn later_work_stays_in_place() {
    WorkDir::run("recovery.later-work", |root| {
        let mut scenario = Scenario::start(root, Site::new())?;
        scenario.cluster.spawn("archiver", "client", &format!("{ARCHIVE} --journal ns2"))?;
        scenario.recover_after_work("/part", "-rm -r -skipTrash /part/tree/*d0")?;
        scenario.recover_after_work("/trash", "-D fs.trash.interval=60 -rm -r /trash/tree/*d1")?;
        scenario.recover_after_work("/all", "-rm -r -skipTrash /all/tree/*")
    });
}

fn run(root: &Path, site: Site) -> Result<()> {
    let mut scenario = Scenario::start(root, site)?;
    scenario.build()?;
    scenario.delete_everything().context("rm /data/*")?;
    scenario.delete_random_parts().context("random parts")?;
    scenario.change_after_the_snapshot().context("changes after the snapshot")?;
    scenario.recover_partitions().context("partitions")?;
    scenario.undo_in_a_zone().context("--without")?;
    // This comes last. After such histories, Hadoop 3.4.3 may count a deleted block as missing, and
    // a restore would wait for that block.
    scenario.replay_histories()
}

impl Scenario {
    fn start(root: &Path, mut site: Site) -> Result<Self> {
        // An append can precede the report of the third replica, and there is no spare DataNode.
        site.set("dfs.client.block.write.replace-datanode-on-failure.policy", "NEVER");
        let seed = std::env::var("RECOVERY_SEED").map_or(Ok(1), |seed| seed.parse())?;
        let random = ChaCha8Rng::seed_from_u64(seed);
        Ok(Self { cluster: Federation::start(root, site)?, random })
    }

    fn build(&mut self) -> Result<()> {
        for (root, rest) in
            [("/data", &["3"][..]), ("/user/hive/db", &["2"]), ("/vault", &["2", "key"])]
        {
            let seed = self.random.random::<u32>().to_string();
            self.cluster.client.call(&[&["tree-build", URI, root, &seed], rest].concat())?;
        }
        let cluster = &mut self.cluster;
        cluster
            .dfs(&(0..100).fold("-touchz".to_owned(), |line, number| {
                format!("{line} /data/part-{number}")
            }))?;
        cluster.dfs("-setfacl -m default:user:bob:rwx /data")?;
        cluster.client.dfsadmin(&["-fs", URI, "-allowSnapshot", "/user/hive/db"])?;
        cluster.client.dfsadmin(&["-fs", URI, "-setQuota", "150", "/data"])?;
        cluster.expect(
            "client",
            &format!("{ARCHIVE} --once --journal ns1 --snapshot /"),
            0,
            "enabled snapshots on /",
        )?;
        let once = format!("{ARCHIVE} --once --journal ns2 --metrics-file backup.prom");
        cluster.expect(
            "client",
            &format!("{once} --snapshot /user --snapshot /data"),
            2,
            "allowed for /user/hive/db",
        )?;
        cluster.expect(
            "client",
            "grep -F 'directory=\"/user\"} 1' backup.prom && cat backup.prom",
            0,
            "directory=\"/data\"} 0",
        )?;
        cluster.expect(
            "client",
            &format!("{once} --snapshot /user/hive/db --snapshot /vault"),
            0,
            "",
        )?;
        cluster.spawn("archiver", "client", &format!("{ARCHIVE} --journal ns2"))
    }

    /// Recovers all entries of a directory with one command, which is killed halfway and repeated.
    fn delete_everything(&mut self) -> Result<()> {
        let mut before = self.describe("/data")?;
        let directory =
            self.choose(&before, |path, facts| depth(path) == 2 && !facts.contains("content="))?;
        self.cluster.client.mkdirs(URI, &format!("{directory}/too-late"))?;
        self.cluster.dfs("-rm -r -skipTrash /data/*")?;
        self.cluster.expect(
            "client",
            &format!("{RESTORE} --deleted '/data/*'"),
            2,
            "select one with --journal",
        )?;
        self.await_archiver()?;
        let early = format!("{RESTORE} --journal ns2 --deleted '/data/*' --apply --yes");
        let refusal = self.cluster.expect(
            "client",
            &early,
            2,
            "not enough room for the files; nothing was changed",
        )?;
        ensure!(
            refusal
                .split_once("CANNOT BE RECOVERED")
                .is_some_and(|(_, rest)| rest.contains("/too-late"))
        );
        let apply = self.prepare_recovery("/data/*")?;
        self.cluster.spawn("apply", "client", &apply)?;
        wait_until("a partial copy", WAIT_TIMEOUT, || {
            Ok(self.cluster.dfs("-ls -R /data")?.contains("\n-rw").then_some(()))
        })?;
        self.cluster.kill("apply")?;
        self.cluster.dfs("-chown bob /data/.journalnode-*")?;
        let refusal = self.cluster.expect("client", &apply, 2, "belongs to bob")?;
        ensure!(
            refusal.find("Waiting for an earlier") < refusal.find("A snapshot contains"),
            "the plan was made while the killed command's JVM was still copying"
        );
        let owner = self.cluster.dfs("-stat %u /")?;
        self.cluster.dfs(&format!("-chown {} /data/.journalnode-*", owner.trim()))?;
        let jvms = self.cluster.root.join("jvms.log");
        fs::remove_file(&jvms)?;
        // The directory that is newer than the snapshot stays lost.
        self.cluster.expect("client", &apply, 1, "Recovered 103 paths")?;
        // Each encryption zone, block layout and storage policy takes a JVM, but a path does not.
        ensure!(fs::read_to_string(jvms)?.lines().count() <= 20, "too many JVMs");
        ensure!(
            !self
                .cluster
                .expect("client", &apply, 1, "already been recovered")?
                .contains("Copying")
        );
        let mut after = self.describe("/data")?;
        // The quota of the directory was raised.
        before.remove("/data");
        after.remove("/data");
        ensure_equal(&before, &after)
    }

    fn delete_random_parts(&mut self) -> Result<()> {
        let mut all = self.describe("/user/hive/db")?;
        all.extend(self.describe("/vault")?);
        // The accidents do not overlap, and the last directory is left for the restore.
        for (root, number) in [("/user/hive/db", "d0"), ("/user/hive/db", "d1"), ("/vault", "d0")] {
            let top = self.choose(&all, |path, _| {
                is_within(path, root) && depth(path) == depth(root) + 1 && path.ends_with(number)
            })?;
            let inner = self.choose(&all, |path, _| is_within(path, &top))?;
            let deleted = if self.random.random() { top } else { inner };
            let inner = self.choose(&all, |path, _| is_within(path, &deleted))?;
            let wanted = if self.random.random() { deleted.clone() } else { inner };
            let uses_trash =
                !all[&deleted].contains("zone=inside") && self.random.random_ratio(1, 3);
            let removal =
                if uses_trash { "-D fs.trash.interval=60 -rm -r" } else { "-rm -r -skipTrash" };
            self.cluster.dfs(&format!("{removal} {}", glob(&deleted)))?;
            let job = if self.random.random() { Some(self.run_job(&deleted)?) } else { None };
            let later = format!("{root}/later-{number}");
            let later_work = self.run_job(&later)?;
            self.await_archiver()?;
            let apply = self.prepare_recovery(&wanted)?;
            if job.is_some() {
                self.cluster.expect("client", &apply, 1, "Nothing was changed")?;
            }
            let keep = format!("{apply} --newer keep || [ $? = 1 ]");
            let is_hidden = !self.cluster.expect("client", &keep, 0, "")?.contains("are in place");
            ensure!(job.is_some() || !is_hidden, "the old files are not in place");
            self.await_archiver()?;
            let text = if is_hidden { ".recovered-" } else { "already been recovered" };
            ensure!(!self.cluster.expect("client", &keep, 0, text)?.contains("Copying"));
            let is_expected = |path: &str| is_within(path, &wanted) || is_within(&wanted, path);
            let expected = select(&all, |path| is_within(path, &deleted) && is_expected(path));
            if is_hidden {
                // The copies must be protected without the help of the private directory.
                let parent = glob(deleted.rsplit_once('/').context("no parent")?.0);
                self.cluster.dfs(&format!("-setfacl -b {parent}/.recovered-*"))?;
                self.cluster.dfs(&format!("-chmod 755 {parent}/.recovered-*"))?;
                self.compare(&expected, &deleted, job.as_ref())?;
            } else {
                let found =
                    select(&self.describe(&deleted)?, |path| !path.ends_with("/of-the-job"));
                ensure_equal(&expected, &found)?;
            }
            ensure_equal(&later_work, &self.describe(&later)?)?;
        }
        Ok(())
    }

    /// Renames a directory and changes its permissions after the snapshot. After the accident, a
    /// job deletes the same path again and moves another path.
    fn change_after_the_snapshot(&mut self) -> Result<()> {
        const CHANGES: [&str; 8] = [
            "-chmod 700",
            "-chmod 1750",
            "-chown carol",
            "-chgrp bobs",
            "-setfacl -b",
            "-setfacl -k",
            "-setfacl -x user:bob",
            "-setfacl -m user:anna:r-x",
        ];
        let seed = self.random.random::<u32>().to_string();
        self.cluster.client.call(&["tree-build", URI, "/work/next", &seed, "2"])?;
        self.cluster.dfs("-mkdir /work/live")?;
        self.cluster.client.call(&["replay", URI, "/work", "create /input 1"])?;
        self.cluster.client.dfsadmin(&["-fs", URI, "-allowSnapshot", "/work"])?;
        for step in [
            "-createSnapshot /work",
            "-mv /work/live /work/old",
            "-mv /work/next /work/live",
            "-chown job /work/live",
        ] {
            self.cluster.dfs(step)?;
        }
        let tree = self.describe("/work/live")?;
        for change in CHANGES.iter().cycle().take(48) {
            let path = self.choose(&tree, |_, _| true)?;
            self.cluster.dfs(&format!("{change} {}", glob(&path)))?;
        }
        let before = self.describe("/work/live")?;
        let remove = "-rm -r -skipTrash /work/live";
        for step in [remove, "-mkdir /work/live", remove, "-mv /work/input /done"] {
            self.cluster.dfs(step)?;
        }
        self.await_archiver()?;
        let search = format!("{RESTORE} --journal ns2 --deleted");
        let question = format!("{search} '/work/*'");
        let question = self.cluster.expect("client", &question, 1, "Choose one command")?;
        let apply = format!("{} --yes", command_with(&question, "--apply")?);
        self.cluster.expect("client", &apply, 0, "Recovered 1 path")?;
        self.cluster.dfs("-ls /done")?;
        ensure!(!self.cluster.client.exists(URI, "/work/input")?, "the job's move was undone");
        self.cluster.expect("client", &apply, 0, "already been recovered")?;
        ensure_equal(&before, &self.describe("/work/live")?)
    }

    /// Adds, overwrites, moves and deletes files after an accident. The operator then names the
    /// whole directory, and runs the commands for the first loss.
    fn recover_after_work(&mut self, root: &str, accident: &str) -> Result<()> {
        const WORK: &str = "create /tree/loaded/part 5; create /edited._COPYING_ 6; rm /edited; \
                            mv /edited._COPYING_ /edited; mkdir /new; mv /moved /new/moved; \
                            append /log 7; create /draft 8; rm /draft";
        let seed = self.random.random::<u32>().to_string();
        let client = &self.cluster.client;
        client.call(&["tree-build", URI, &format!("{root}/tree"), &seed, "2"])?;
        let files = "create /edited 1; create /moved 2; create /log 3; snapshot /.snapshot/s";
        client.call(&["replay", URI, root, files])?;
        let before = self.describe(root)?;
        self.cluster.dfs(accident)?;
        let survivors = self.describe(root)?;
        client.call(&["replay", URI, root, WORK])?;
        let mut expected = select(&before, |path| !survivors.contains_key(path));
        expected.extend(self.describe(root)?);
        self.await_archiver()?;
        // Status 1 means that the operator has a choice to make.
        let run = |line: &str, text| {
            self.cluster.expect("client", &format!("LC_ALL=C.UTF-8 {line} || [ $? = 1 ]"), 0, text)
        };
        let losses =
            run(&format!("{RESTORE} --journal ns2 --deleted {root}"), "all can come back")?;
        let keep =
            format!("LC_ALL=C.UTF-8 {} --newer keep --yes", command_with(&losses, "--apply")?);
        self.cluster.expect("client", &keep, 0, "Recovered")?;
        ensure_equal(&expected, &self.describe(root)?)
    }

    /// Replays histories that the planner's tests have generated, and compares the result with
    /// their model.
    fn replay_histories(&mut self) -> Result<()> {
        // A roll could take the transaction ID that the replay expects for an accident.
        self.cluster.kill("ns2.nn2")?;
        self.cluster.spawn("archiver", "client", &format!("{ARCHIVE} --journal ns2"))?;
        let client = &self.cluster.client;
        let label = Regex::new("-[0-9a-f]{12}")?;
        for (number, lines) in Vec::from_iter(HISTORIES.lines()).chunks(3).enumerate() {
            let (root, (pattern, status)) =
                (format!("/history-{number}"), lines[0].split_once(' ').context("no status")?);
            let accident = client.call(&["replay", URI, &root, lines[1]])?;
            self.await_archiver()?;
            let apply = format!(
                "{RESTORE} --journal ns2 --deleted '{root}{pattern}' --only {accident} --apply \
                 --newer keep --yes"
            );
            self.cluster.expect("client", &apply, status.parse()?, "Copying")?;
            let found = client.call(&["replay-describe", URI, &root])?;
            let entries = |text: &str| {
                text.split_whitespace()
                    .filter_map(|entry| entry.split_once(':'))
                    .map(|(path, facts)| (path.into(), facts.into()))
                    .collect()
            };
            ensure_equal(&entries(lines[2]), &entries(&label.replace_all(&found, "-0")))
                .context(root)?;
        }
        Ok(())
    }

    /// Recovers one entry of many directories with few JVMs. One file has the longest possible
    /// name, a job has moved another file, and more partitions are loaded after the accident.
    fn recover_partitions(&self) -> Result<()> {
        let client = &self.cluster.client;
        let long = "x".repeat(255);
        let files = (0..20)
            .flat_map(|day| [0, 1].map(|hour| format!("create /{day}/hour={hour}/part {day}")));
        let script = format!(
            "create /0/hour=0/{long} 1; create /0/log 1; snapshot /.snapshot/s; mv /0/log /../log"
        );
        client.call(&[
            "replay",
            URI,
            "/clicks",
            &files.chain([script]).collect::<Vec<_>>().join("; "),
        ])?;
        let mut expected = self.describe("/clicks")?;
        self.cluster.dfs("-rm -r -skipTrash /clicks/*/hour=0")?;
        let loads = "create /19/hour=2/part 19; create /20/hour=0/part 20";
        client.call(&["replay", URI, "/clicks", loads])?;
        expected.extend(self.describe("/clicks")?);
        self.await_archiver()?;
        let search = format!("{RESTORE} --journal ns2 --deleted '/clicks/*'");
        let losses = self.cluster.expect("client", &search, 1, "Choose one command")?;
        let (_, deletion) = losses.split_once("was deleted").context("no deletion")?;
        let apply = format!("{} --newer keep --yes", command_with(deletion, "--apply")?);
        let jvms = self.cluster.root.join("jvms.log");
        fs::remove_file(&jvms)?;
        self.cluster.expect("client", &apply, 0, "Recovered 20 paths")?;
        ensure!(fs::read_to_string(jvms)?.lines().count() <= 7, "too many JVMs");
        ensure_equal(&expected, &self.describe("/clicks")?)
    }

    /// Undoes a deletion in an encryption zone after a job has recreated the path.
    fn undo_in_a_zone(&mut self) -> Result<()> {
        let all = self.describe("/vault")?;
        let deleted = self.choose(&all, |path, _| depth(path) == 2 && path.ends_with("d1"))?;
        self.cluster.kill("archiver")?;
        // From this checkpoint on, only the fsimage knows about the zone.
        let active = self.cluster.expect(
            "client",
            "grep -Po 'rpc-address.ns2.nn1.*<value>\\K[^<]*' client/hdfs-site.xml",
            0,
            "",
        )?;
        for step in ["-safemode enter", "-saveNamespace", "-safemode leave"] {
            self.cluster.client.dfsadmin(
                &format!("-fs hdfs://{} {step}", active.trim()).split(' ').collect::<Vec<_>>(),
            )?;
        }
        self.cluster.dfs(&format!("-rm -r -skipTrash {}", glob(&deleted)))?;
        let job = self.run_job(&deleted)?;
        self.cluster.dfs("-touchz /data/part-7")?;
        let search = format!("{RESTORE} --journal ns2 --deleted {}", quote(&deleted));
        let advice = self.cluster.expect("client", &search, 1, "are not archived")?;
        self.cluster.expect(
            "client",
            command_with(&advice, "--once")?,
            0,
            "archived the fsimage",
        )?;
        ["ns1.nn1", "ns2.nn1"].into_iter().try_for_each(|host| self.cluster.kill(host))?;
        let advice = self.cluster.expect("client", &search, 0, "were not checked")?;
        let loss = self.cluster.expect(
            "client",
            command_with(&advice, "--to-txid")?,
            0,
            "restore point: 2 paths",
        )?;
        ensure!(
            loss.contains("  /data/part-7\n") && loss.contains(&format!("  {}\n", quote(&deleted)))
        );
        let namespace = loss
            .split(' ')
            .skip_while(|word| *word != "namespace")
            .nth(1)
            .context("no namespace")?;
        let wrong =
            format!("{RESTORE} --journal ns1 --namespace {namespace} --in-place --yes --force");
        self.cluster.expect("ns1.nn1", &wrong, 2, "does not belong to nameservice ns1")?;
        let restore =
            |options| anyhow::Ok(command_with(&advice, "--without")?.replace("--dry-run", options));
        self.cluster.expect(
            "ns2.nn1",
            &restore("--in-place --yes --recover-into /")?,
            2,
            "not in the same encryption zone",
        )?;
        let steps = self.cluster.expect(
            "ns2.nn1",
            &restore("--in-place --yes")?,
            0,
            "has been restored",
        )?;
        self.finish_restore(&steps)?;
        self.compare(&select(&all, |path| is_within(path, &deleted)), &deleted, Some(&job))
    }

    fn finish_restore(&mut self, steps: &str) -> Result<()> {
        let step = |option: &str| {
            steps.split('`').find(|part| part.contains(option)).context("no such step")
        };
        self.cluster.spawn("ns2.nn1", "ns2.nn1", "hdfs namenode")?;
        self.cluster.activate("ns2")?;
        self.cluster.expect("ns2.nn2", step("--join")?, 0, "has the restored namespace")?;
        self.cluster.spawn("ns2.nn2", "ns2.nn2", "hdfs namenode")?;
        let finish = format!("{} --yes || {{ sleep 1; false; }}", step("--finish")?);
        wait_until("the end of the restore", WAIT_TIMEOUT, || {
            self.cluster.expect("client", &finish, 0, "is finished").map(Some)
        })?;
        self.cluster
            .expect(
                "client",
                &format!("{ARCHIVE} --journal ns2 --repair"),
                0,
                "starting timeline 2",
            )
            .map(drop)
    }

    /// Recreates a path as a directory that everybody can read, and returns its description.
    fn run_job(&self, path: &str) -> Result<Tree> {
        self.cluster.client.mkdirs(URI, &format!("{path}/of-the-job"))?;
        self.cluster.dfs(&format!("-chown job {}", glob(path)))?;
        self.describe(path)
    }

    /// Waits until all edits are archived. A search waits for that only for a few seconds.
    fn await_archiver(&self) -> Result<()> {
        let search = format!("{RESTORE} --journal ns2 --deleted /nothing");
        wait_until("the archiver", WAIT_TIMEOUT, || {
            Ok((!self.cluster.expect("client", &search, 1, "")?.contains("are not archived"))
                .then_some(()))
        })
    }

    /// Runs the commands that `--deleted` prints as preconditions, and returns the final command.
    fn prepare_recovery(&self, path: &str) -> Result<String> {
        let advice = self.cluster.expect(
            "client",
            &format!("{RESTORE} --deleted {}", quote(&format!("{URI}{path}"))),
            0,
            "",
        )?;
        for command in advice.lines().filter(|line| line.starts_with("  hdfs ")) {
            self.cluster.expect("client", &format!("LC_ALL=C.UTF-8 {command}"), 0, "")?;
        }
        Ok(format!("{} --yes", command_with(&advice, "--apply")?))
    }

    /// Checks that a deleted path is back, next to the unchanged files of a job if there was one.
    fn compare(&self, expected: &Tree, deleted: &str, job: Option<&Tree>) -> Result<()> {
        let found = self.describe(deleted.rsplit_once('/').context("no parent")?.0)?;
        ensure!(
            !found.keys().any(|path| path.contains(".journalnode-")),
            "a staging directory is left"
        );
        ensure_equal(job.unwrap_or(expected), &select(&found, |path| is_within(path, deleted)))?;
        // `--deleted` uses `/.recovered-LABEL/NAME`, and `--without` uses `/.NAME.recovered-TXID`.
        let label = Regex::new(r"/\.recovered-\w+|(/)\.([^/]+)\.recovered-\d+")?;
        let beside = found.iter().filter(|(path, _)| label.is_match(path));
        let beside =
            beside.map(|(path, facts)| (label.replace(path, "$1$2").into_owned(), facts.clone()));
        let beside = beside.filter(|(path, _)| is_within(path, deleted));
        ensure_equal(job.map_or(&Tree::new(), |_| expected), &beside.collect())
    }

    fn describe(&self, root: &str) -> Result<Tree> {
        let lines = self.cluster.client.call(&["tree-describe", URI, root])?;
        Ok(lines
            .lines()
            .filter_map(|line| line.split_once('\t'))
            .map(|(path, facts)| (path.into(), facts.into()))
            .collect())
    }

    fn choose(&mut self, tree: &Tree, is_candidate: impl Fn(&str, &str) -> bool) -> Result<String> {
        let candidates: Vec<_> =
            tree.iter().filter(|(path, facts)| is_candidate(path, facts)).collect();
        Ok(candidates.choose(&mut self.random).context("no candidate")?.0.clone())
    }
}

fn ensure_equal(expected: &Tree, found: &Tree) -> Result<()> {
    for path in expected.keys().chain(found.keys()) {
        let expected = expected.get(path);
        let found = found.get(path);
        ensure!(expected == found, "{path}\n  expected: {expected:?}\n     found: {found:?}");
    }
    Ok(())
}

fn command_with<'a>(advice: &'a str, option: &str) -> Result<&'a str> {
    let found =
        advice.lines().find(|line| line.starts_with("  journalnode ") && line.contains(option));
    found.with_context(|| format!("the advice has no command with {option}"))
}

fn select(tree: &Tree, is_selected: impl Fn(&str) -> bool) -> Tree {
    tree.clone().into_iter().filter(|(path, _)| is_selected(path)).collect()
}

fn is_within(path: &str, directory: &str) -> bool {
    Path::new(path).starts_with(directory)
}

fn depth(path: &str) -> usize {
    path.matches('/').count()
}

fn glob(path: &str) -> String {
    path.chars().flat_map(|c| "*[]{}".contains(c).then_some('\\').into_iter().chain([c])).collect()
}
