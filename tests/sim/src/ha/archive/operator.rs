//! An operator who restores the cluster, is interrupted, and changes their mind, while the archivers
//! crash and are suspended. Between the restores, the cluster fails over and restarts.

use std::fs;
use std::future::poll_fn;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::task::Poll;
use std::time::Duration;

use hadoop_conf::Configuration;
use hadoop_process::tools::ToolExit;
use journalnode_backup::simulation::{archive, restore, verify_archive};
use journalnode_log::storage::disk::Disk;
use journalnode_test_support::faulty_disk::FaultyDisk;
use test_support::fault::Role;
use test_support::schedule::Schedule;
use tokio::sync::oneshot;
use tokio::task::spawn_local;
use tokio::time::{Instant, sleep};

use super::bucket::Bucket;
use super::checks::{Timeline, check_histories, has_caught_up};
use super::namenode::{DELETE, NameNode, newest_image, save_image};
use crate::ha::kernel::{self, Freeze, ProcessId};
use crate::ha::record;
use crate::ha::topology::{self, namenode_host, namenode_id, operator_host, quorum_host};
use crate::hosts::{self, EDITS, NODES, Node};

const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(60);
const MAX_INTERRUPTIONS: usize = 4;

struct Operator<'a> {
    schedule: &'a Schedule,
    root: &'a Path,
    /// Restores read the first bucket. A second bucket never sees their copy of the last edits.
    buckets: Vec<Arc<Bucket>>,
    /// Whether the restores imitate a release before version 0.1.2.
    is_earlier_release: bool,
    namenodes: Vec<Rc<NameNode>>,
    running: Option<ProcessId>,
    journalnodes: Vec<(Rc<Node>, ProcessId)>,
}

fn percent(percent: u32) -> bool {
    kernel::choose(|seed| seed.percent(percent))
}

async fn pause(max_ms: u64) {
    sleep(kernel::choose(|seed| seed.millis(0, max_ms))).await;
}

pub(super) async fn operate(schedule: &Schedule, root: &Path) {
    let is_earlier_release = percent(30);
    let buckets = (0..if is_earlier_release { 1 } else { 2 }).map(|_| Arc::default()).collect();
    let mut operator = Operator {
        schedule,
        root,
        buckets,
        is_earlier_release,
        namenodes: Vec::new(),
        running: None,
        journalnodes: Vec::new(),
    };
    operator.set_up().await;
    for _ in 0..if is_earlier_release { 1 } else { 3 } {
        operator.fail_over_repeatedly().await;
        pause(8000).await;
        let host = kernel::choose(|seed| seed.index(2));
        let survivor = operator.restore_on(host).await;
        if !operator.running.is_some_and(kernel::is_alive)
            && !operator.start_namenode(survivor).await
        {
            return record::violation(
                "a NameNode starts after the tool's advice",
                format!("nn{}", survivor + 1),
            );
        }
        operator.join(1 - survivor);
        if percent(90) {
            operator.await_archived(&operator.buckets[0]).await;
        }
    }
    for (index, bucket) in operator.buckets.iter().enumerate() {
        bucket.failure_percent.store(0, Relaxed);
        operator.await_archived(bucket).await;
        check_histories(bucket, &operator.namenodes);
        // A restore can format the journal before the second bucket has all edits.
        let has_gap = index > 0 && Timeline::read_all(bucket).values().any(Timeline::has_gap);
        for problem in verify_archive(Arc::clone(bucket) as _).await.expect("the bucket responds") {
            if !(has_gap && problem.starts_with("edits are missing")) {
                record::violation("--verify accepts an intact archive", problem);
            }
        }
    }
}

impl Operator<'_> {
    async fn set_up(&mut self) {
        for index in 0..NODES {
            let disk = FaultyDisk::new(0);
            disk.create_dir_all(Path::new(EDITS)).expect("a new disk has no faults");
            let node = Rc::new(Node::new(index, disk, false, None));
            self.journalnodes.push((Rc::clone(&node), start_journalnode(index, node)));
        }
        sleep(Duration::from_secs(1)).await;
        kernel::start(operator_host(), "format".to_owned(), async {
            hosts::format().await.expect("the journal is formatted")
        });
        sleep(Duration::from_secs(1)).await;
        record::with(|record| record.start = Some(Instant::now()));
        (0..2).for_each(|host| save_image(&self.directory(host), &[]));
        assert!(self.start_namenode(0).await, "the first NameNode starts");
        for (index, bucket) in self.buckets.iter().cycle().take(3).enumerate() {
            spawn_local(supervise_archiver(index, self.conf(0), Arc::clone(bucket)));
        }
        self.await_archived(&self.buckets[0]).await;
    }

    /// Checks that no failover and no restart makes an archiver start a timeline.
    async fn fail_over_repeatedly(&mut self) {
        let mut before = Vec::new();
        for bucket in &self.buckets {
            self.await_archived(bucket).await;
            before.push(Timeline::read_all(bucket).into_keys().max());
        }
        for _ in 0..kernel::choose(|seed| seed.within(0, 3)) {
            pause(3000).await;
            self.fail_over().await;
        }
        for (bucket, before) in self.buckets.iter().zip(before) {
            self.await_archived(bucket).await;
            let after = Timeline::read_all(bucket).into_keys().max();
            if after != before {
                record::violation(
                    "only a restore starts a timeline",
                    format!("timeline {after:?}"),
                );
            }
        }
    }

    /// Replaces the NameNode while any of the JournalNodes restart. One JournalNode may stay down
    /// until the next NameNode is active, as if it had shared the lost host.
    async fn fail_over(&mut self) {
        self.stop_namenode();
        let restarted: Vec<_> = (0..NODES).filter(|_| percent(30)).collect();
        record::note(format_args!("** failover; restarting the JournalNodes {restarted:?}"));
        for (node, process) in restarted.iter().map(|index| &self.journalnodes[*index]) {
            kernel::kill(*process);
            node.forget_process();
        }
        pause(3000).await;
        let (late, early) = restarted.split_at(usize::from(percent(50)).min(restarted.len()));
        self.restart_journalnodes(early).await;
        let host = kernel::choose(|seed| seed.index(2));
        if !self.start_namenode_with(host, percent(60)).await {
            record::violation("a NameNode starts after a failover", format!("nn{}", host + 1));
        }
        self.restart_journalnodes(late).await;
    }

    async fn restart_journalnodes(&mut self, indices: &[usize]) {
        for &index in indices {
            let (node, process) = &mut self.journalnodes[index];
            *process = start_journalnode(index, Rc::clone(node));
        }
        sleep(Duration::from_secs(1)).await;
    }

    /// Tries a restore until it is complete or abandoned. Returns the host whose NameNode to start.
    async fn restore_on(&mut self, host: usize) -> usize {
        self.stop_namenode();
        let mut point = self.choose_point();
        let image = newest_image(&self.directory(host));
        let record = self.directory(host).join("restore-pending.json");
        let mut is_journal_intact = true;
        for attempt in 0.. {
            assert!(attempt < 20, "the restore never completes");
            if attempt == 10 {
                self.buckets[0].failure_percent.store(0, Relaxed);
            }
            let is_interrupted =
                attempt < MAX_INTERRUPTIONS && !self.is_earlier_release && percent(70);
            match self
                .run_restore(host, &format!("--in-place --yes --force {point}"), is_interrupted)
                .await
            {
                Some(Ok(_)) => break,
                _ if !record.exists() => point = self.choose_point(),
                _ if percent(40) && self.start_namenode(1 - host).await => {
                    // After a format, the tool advises a restore if the other NameNode does not start.
                    if self.repeat_stale_restore(host, &point).await == ToolExit::Clean
                        && is_journal_intact
                        || self.start_namenode(1 - host).await
                    {
                        return 1 - host;
                    }
                    (point, is_journal_intact) = (String::new(), false);
                }
                _ if percent(60) => {}
                _ => match self.abandon(host).await {
                    ToolExit::Clean if is_journal_intact => {
                        assert_eq!(
                            newest_image(&self.directory(host)),
                            image,
                            "the old directory is back"
                        );
                        break;
                    }
                    _ => (point, is_journal_intact) = (String::new(), false),
                },
            }
        }
        host
    }

    /// Repeats the command of an interrupted restore after the other NameNode has written edits.
    async fn repeat_stale_restore(&mut self, host: usize, point: &str) -> ToolExit {
        pause(5000).await;
        self.stop_namenode();
        let result =
            self.run_restore(host, &format!("--in-place --yes --force {point}"), false).await;
        if !matches!(&result, Some(Err(why)) if why.starts_with("the journal has changed")) {
            record::violation("a resumed restore discards no later edit", format!("{result:?}"));
        }
        self.abandon(host).await
    }

    async fn abandon(&self, host: usize) -> ToolExit {
        loop {
            if let Some(result) = self.run_restore(host, "--abandon", percent(30)).await {
                return result.expect("a restore can always be abandoned");
            }
        }
    }

    fn choose_point(&self) -> String {
        let timelines = Vec::from_iter(Timeline::read_all(&self.buckets[0]));
        let (number, timeline) = &timelines
            [kernel::choose(|seed| seed.index(timelines.len() * 2)).min(timelines.len() - 1)];
        let (option, opcodes) =
            if percent(50) { ("--without", DELETE..=DELETE) } else { ("--to-txid", 2..=7) };
        let candidates: Vec<_> =
            timeline.edits().filter(|op| opcodes.contains(&op.bytes[0])).collect();
        if candidates.is_empty() || percent(15) {
            return String::new();
        }
        format!(
            "--timeline {number} {option} {}",
            kernel::choose(|seed| seed.pick(&candidates)).txid
        )
    }

    /// Runs the tool. Returns `None` if it was killed, which can happen wherever it waits or yields.
    async fn run_restore(
        &self,
        host: usize,
        arguments: &str,
        may_be_killed: bool,
    ) -> Option<Result<ToolExit, String>> {
        record::note(format_args!("** restore {arguments}"));
        let (conf, bucket, arguments) =
            (self.conf(host), Arc::clone(&self.buckets[0]), arguments.to_owned());
        let ((sender, receiver), starts_generation) =
            (oneshot::channel(), !self.is_earlier_release);
        let record = self.directory(host).join("restore-pending.json");
        let mut steps =
            kernel::choose(
                |seed| if seed.percent(40) { seed.within(0, 25) } else { seed.within(0, 150) },
            );
        let counts_all_steps = percent(15);
        let process =
            kernel::start(namenode_host(Role::ALL[host]), "restore".to_owned(), async move {
                let mut tool = pin!(restore(&conf, host, bucket, &arguments, starts_generation));
                let result = poll_fn(|context| {
                    if may_be_killed && (counts_all_steps || record.exists()) {
                        let Some(fewer) = steps.checked_sub(1) else { return Poll::Ready(None) };
                        steps = fewer;
                    }
                    tool.as_mut().poll(context).map(Some)
                });
                let _ = sender
                    .send(result.await.map(|result| result.map_err(|error| format!("{error:#}"))));
            });
        // A slow restore lets the archivers see each of its stages.
        while kernel::is_alive(process) {
            pause(60).await;
            kernel::set_frozen(process, Freeze::Signal, true);
            pause(150).await;
            kernel::set_frozen(process, Freeze::Signal, false);
        }
        let result = receiver.await.expect("the tool does not panic");
        record::note(format_args!("** the restore ended: {result:?}"));
        // Let the last requests of a killed tool arrive.
        sleep(Duration::from_secs(1)).await;
        result
    }

    /// Starts a NameNode, and returns whether it has become active.
    async fn start_namenode(&mut self, host: usize) -> bool {
        self.start_namenode_with(host, false).await
    }

    /// With `fences_early`, the epoch rises seconds before the promotion, as with self-fencing.
    async fn start_namenode_with(&mut self, host: usize, fences_early: bool) -> bool {
        let namenode = Rc::<NameNode>::default();
        let role = Role::ALL[host];
        record::note(format_args!("** starting {}", namenode_id(role)));
        let process = kernel::start(
            namenode_host(role),
            namenode_id(role),
            Rc::clone(&namenode).run(self.directory(host), fences_early),
        );
        self.namenodes.push(Rc::clone(&namenode));
        self.running = Some(process);
        while kernel::is_alive(process) && namenode.acknowledged.get().is_none() {
            pause(200).await;
        }
        for bucket in &self.buckets {
            bucket.failure_percent.store(kernel::choose(|seed| seed.pick(&[0, 0, 2])), Relaxed);
        }
        kernel::is_alive(process)
    }

    fn stop_namenode(&mut self) {
        self.running.take().into_iter().for_each(kernel::kill);
    }

    /// Does what `-bootstrapStandby` does.
    fn join(&self, host: usize) {
        let (name, image) =
            newest_image(&self.directory(1 - host)).expect("the NameNode has an fsimage");
        let current = self.directory(host).join("current");
        let _ = fs::remove_dir_all(&current);
        fs::create_dir_all(&current).and_then(|()| fs::write(current.join(name), image)).unwrap();
    }

    async fn await_archived(&self, bucket: &Bucket) {
        let (namenode, deadline) =
            (self.namenodes.last().unwrap(), Instant::now() + CATCH_UP_TIMEOUT);
        let txid = namenode.acknowledged.get().expect("the NameNode is active");
        while !has_caught_up(bucket, namenode, txid) {
            if Instant::now() > deadline {
                check_histories(bucket, &self.namenodes);
                return record::violation(
                    "the newest timeline catches up",
                    format!("transaction {txid}"),
                );
            }
            sleep(Duration::from_secs(3)).await;
        }
    }

    fn directory(&self, host: usize) -> PathBuf {
        self.root.join(namenode_id(Role::ALL[host]))
    }

    fn conf(&self, host: usize) -> Configuration {
        let (mut conf, directory) =
            (topology::site(self.schedule, Role::ALL[host]), self.directory(host));
        conf.set("dfs.namenode.name.dir", &directory.to_string_lossy(), "simulation");
        conf.set(
            "dfs.namenode.edits.dir",
            &directory.with_extension("edits").to_string_lossy(),
            "simulation",
        );
        conf
    }
}

fn start_journalnode(index: usize, node: Rc<Node>) -> ProcessId {
    let serve = node.serve_with_default_timeouts();
    kernel::start(quorum_host(index), format!("jn{}", index + 1), async {
        serve.await.expect("the JournalNode starts")
    })
}

/// Keeps an archiver running, and kills or suspends it from time to time.
async fn supervise_archiver(index: usize, conf: Configuration, bucket: Arc<Bucket>) {
    loop {
        let conf = conf.clone();
        let bucket = Arc::clone(&bucket);
        let process = kernel::start(operator_host(), format!("archiver{index}"), async move {
            archive(&conf, bucket, async || pause(1500).await)
                .await
                .expect("the site files are valid");
        });
        pause(8000).await;
        while percent(70) {
            record::note(format_args!("** suspending archiver{index}"));
            kernel::set_frozen(process, Freeze::Signal, true);
            pause(15_000).await;
            kernel::set_frozen(process, Freeze::Signal, false);
            pause(8000).await;
        }
        record::note(format_args!("** killing archiver{index}"));
        kernel::kill(process);
    }
}
