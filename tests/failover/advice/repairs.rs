//! The procedures of docs/recovery.md to which `zkfc-rs status` refers.

use anyhow::{Context, Result};
use system_tests::cluster::{NAMENODES, QUORUM};

use super::console::{Console, START};

const MANUAL: &str = include_str!("../../../docs/recovery.md");
const NAME_DIR: &str = "/var/hadoop/dfs/name";

impl Console {
    /// Follows "Recover from the loss of a majority" or "Repair a NameNode with another namespace".
    /// The namespace of the DataNode has the operator's files.
    pub(super) fn recover_majority(&mut self) -> Result<()> {
        self.stop_everything()?;
        for host in QUORUM {
            self.in_edits_dir(host, &format!("mkdir -p $COPIES/{host}/current; [ ! -d nsd1907 ] || cp -a nsd1907/. $COPIES/{host}"))?;
        }
        self.run_on(&NAMENODES, &format!("rsync -a {NAME_DIR}/ $COPIES/$(hostname)"))?;
        let block_pool = self.shell(self.datanode, "ls /var/hadoop/dfs/*/current | grep ^BP-")?;
        let own = format!("grep -lx blockpoolID={} $COPIES/nn*/current/VERSION", block_pool.trim());
        let id = self.shell("nn01", &format!("grep -h namespaceID $({own}) | uniq"))?;
        let foreign = format!("grep -Lx {} $COPIES/n*/current/VERSION", id.trim());
        self.shell(
            "nn01",
            &format!("for file in $({foreign} || true); do rm -f $(dirname $file)/[ef]*_*; done"),
        )?;
        let ((journal_txid, survivor), (namenode_txid, newest)) =
            (self.newest_copy(&QUORUM)?, self.newest_copy(&NAMENODES)?);
        if journal_txid >= namenode_txid {
            for host in QUORUM.into_iter().filter(|host| *host != survivor) {
                let options = "-a --delete --exclude=in_use.lock --exclude=edits.sync";
                self.in_edits_dir(host, &format!("rsync {options} $COPIES/{survivor}/ nsd1907/"))?;
            }
            self.run_on(&QUORUM, "systemctl start journalnode")?;
            return self.run_on(&NAMENODES, START);
        }
        self.run_on(&QUORUM, "systemctl start journalnode")?;
        self.run(
            newest,
            &format!(
                "rsync -a --ignore-existing $COPIES/*/current/edits_*-*[0-9] {NAME_DIR}/current/"
            ),
        )?;
        self.run(newest, &format!("hdfs namenode -initializeSharedEdits -force && {START}"))?;
        let other = NAMENODES[usize::from(newest == NAMENODES[0])];
        self.run(other, &format!("hdfs namenode -bootstrapStandby -force && {START}"))
    }

    /// Runs the manual's command on the copy of each host's directory, and returns the highest
    /// transaction with its host.
    fn newest_copy(&self, hosts: &[&'static str]) -> Result<(u64, &'static str)> {
        let command = MANUAL
            .lines()
            .find(|line| line.contains("journalnode dump \""))
            .context("no command")?;
        let mut newest = (0, hosts[0]);
        for host in hosts {
            let printed = self.shell(host, &format!("cd $COPIES/{host}/current; {command}"))?;
            println!("{host}: {printed}");
            let txid = printed.split_whitespace().next().map_or(Ok(0), str::parse)?;
            newest = newest.max((txid, host));
        }
        Ok(newest)
    }

    /// Follows "Fill a gap in the journal".
    pub(super) fn fill_gap(&mut self, first: u64, last: u64) -> Result<()> {
        let select = format!(
            "ls | awk -F'[_-]' '/^edits_[0-9]+-[0-9]+$/ {{ if ($3 >= {first}) if ($2 <= {last}) print }}'"
        );
        self.run_on(
            &NAMENODES,
            &format!("cd {NAME_DIR}/current; {select} | rsync -a --files-from=- . $COPIES/gap/"),
        )?;
        for host in QUORUM {
            if self.in_edits_dir(host, "test -e nsd1907/current/VERSION").is_ok() {
                self.in_edits_dir(host, "cp -an $COPIES/gap/* nsd1907/current/")?;
                if self.hadoop_journalnode != Some(host) {
                    self.run(host, "systemctl reload journalnode")?;
                }
            }
        }
        Ok(())
    }

    /// Deletes a finalized segment on all JournalNodes, as a cleanup job would.
    pub(super) fn delete_segment(&mut self, position: usize) -> Result<()> {
        let names = self.shell("nn01", &format!("cd {NAME_DIR}/current; ls edits_0*"))?;
        let name = names.lines().nth(position).context("too few segments")?;
        QUORUM.iter().try_for_each(|host| {
            self.in_edits_dir(host, &format!("rm -f nsd1907/current/{name}")).map(drop)
        })
    }
}
