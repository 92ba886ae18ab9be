use std::path::Path;
use std::time::Duration;

use anyhow::Result;

use crate::bench::journal::{BareServer, cpu_of};
use crate::cluster::{NAMESERVICE, base_site};
use crate::hadoop::{HdfsClient, JournalNode, JournalNodeKind, Jvm, NameNode, Site};

const QUORUM_SIZE: usize = 3;

/// The place to which a NameNode writes its edits, in addition to its own directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum SharedLog {
    /// No HA. No JournalNode can be faster than this limit.
    None,
    /// Minimal servers that acknowledge each batch without storing it.
    Discarding,
    /// Minimal servers that only write and sync each batch.
    Bare,
    Rust,
    Java,
}

impl SharedLog {
    pub(super) const ALL: [Self; 5] =
        [Self::None, Self::Discarding, Self::Bare, Self::Rust, Self::Java];

    pub(super) fn label(self) -> &'static str {
        match self {
            Self::None => "local edits only",
            Self::Discarding => "servers that store nothing",
            Self::Bare => "servers that only write and sync",
            Self::Rust => "journalnode",
            Self::Java => "Hadoop's JournalNodes",
        }
    }
}

/// An active NameNode and its shared edit log, with Hadoop's default settings and JVM options.
pub(super) struct Setup {
    pub(super) log: SharedLog,
    namenode: NameNode,
    journalnodes: Vec<JournalNode>,
    bare_servers: Vec<BareServer>,
}

/// The CPU time that the servers of a setup have used since their start.
pub(super) struct CpuTimes {
    pub(super) namenode: Duration,
    pub(super) journals: Duration,
}

impl Setup {
    pub(super) fn start(log: SharedLog, root: &Path) -> Result<Self> {
        let root = root.join(format!("{log:?}"));
        let (mut journalnodes, mut bare_servers) = (Vec::new(), Vec::new());
        for name in (1..=QUORUM_SIZE).map(|number| format!("jn{number}")) {
            let journalnode = |kind| new_journalnode(&name, kind, &root);
            match log {
                SharedLog::None => {}
                SharedLog::Discarding => bare_servers.push(BareServer::start_discarding()?),
                SharedLog::Bare => bare_servers.push(BareServer::start(&root.join(&name))?),
                SharedLog::Rust => journalnodes.push(journalnode(JournalNodeKind::Rust)?),
                SharedLog::Java => journalnodes.push(journalnode(JournalNodeKind::Java)?),
            }
        }
        // HA requires a second NameNode in the configuration. That NameNode never starts.
        let namenodes = [NameNode::new("nn1", &root)?, NameNode::new("nn2", &root)?];
        let mut site = match log {
            SharedLog::None => single_namenode_site(&namenodes[0]),
            _ => base_site(&journalnodes, &namenodes),
        };
        if !bare_servers.is_empty() {
            let hosts: Vec<_> = bare_servers.iter().map(|bare| bare.target().to_string()).collect();
            let uri = format!("qjournal://{}/{NAMESERVICE}", hosts.join(";"));
            site.set("dfs.namenode.shared.edits.dir", uri);
        }
        for journalnode in &mut journalnodes {
            journalnode.configure(&site)?;
            journalnode.start()?;
        }
        let [mut namenode, _] = namenodes;
        namenode.configure(&site)?;
        namenode.run(&["-format", "-nonInteractive"])?;
        namenode.run_on(Jvm::AsInstalled);
        namenode.start(&[])?;
        if log != SharedLog::None {
            let admin = HdfsClient::open(&root.join("client"), &site)?;
            admin.haadmin(&["-transitionToActive", "--forceactive", namenode.id()])?;
        }
        Ok(Self { log, namenode, journalnodes, bare_servers })
    }

    pub(super) fn uri(&self) -> String {
        self.namenode.uri()
    }

    pub(super) fn cpu(&mut self) -> Result<CpuTimes> {
        let mut journals: Duration = self.bare_servers.iter().map(BareServer::cpu).sum();
        for journalnode in &mut self.journalnodes {
            journals += cpu_of(journalnode.daemon()?)?;
        }
        Ok(CpuTimes { namenode: cpu_of(self.namenode.daemon()?)?, journals })
    }
}

fn new_journalnode(name: &str, kind: JournalNodeKind, root: &Path) -> Result<JournalNode> {
    let mut journalnode = JournalNode::new(name, kind, root)?;
    journalnode.run_on(Jvm::AsInstalled);
    Ok(journalnode)
}

fn single_namenode_site(namenode: &NameNode) -> Site {
    let mut site = Site::new();
    site.set("fs.defaultFS", namenode.uri())
        .set("dfs.namenode.http-address", namenode.http_address());
    site
}
