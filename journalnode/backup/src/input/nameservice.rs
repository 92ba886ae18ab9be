//! Finds the nameservice whose edit log has the paths of a command. A path that no edit log has
//! under that name is refused, because its search would find nothing, or another cluster's files.

use anyhow::{Context, Result, bail, ensure};
use hadoop_conf::keys::DEFAULT_FS;
use hadoop_conf::nameservices::NAMENODE_RPC_PORT;
use hadoop_conf::{Configuration, Environment, HostPort};
use hadoop_peers::configured::ConfiguredJournal;
use hadoop_process::tools::shell::quote;
use itertools::Itertools;

use super::glob::{Location, names, parse};
use super::mount_table::{Route, is_router, viewfs_route};
use crate::archive::{Restorer, Store};

const ADVICE: &str = "Name the path in HDFS, as hdfs://NAMESERVICE/PATH";

/// Returns the journal or nameservice that `journal` (the value of `--journal`) and the `paths`
/// select. A URI may also name a nameservice that only the `archive` knows.
pub async fn select_nameservice(
    paths: &[String],
    journal: Option<&str>,
    conf: Option<&Configuration>,
    archive: Option<&str>,
) -> Result<Option<String>> {
    let empty = Configuration::empty(Environment::empty());
    let conf = conf.unwrap_or(&empty);
    let site = FileSystems { conf, journals: ConfiguredJournal::readable(conf).0 };
    let mut selected = journal.map(|name| site.by_journal_id(name).to_owned());
    for path in paths {
        let invalid = || format!("invalid path {path:?}");
        let Some(uri) = site.hdfs_uri(path).with_context(invalid)? else { continue };
        let location = Location::of(&uri);
        let name = match site.by_authority(location) {
            Some(name) => name,
            None if is_archived(location.host(), archive).await.unwrap_or(false) => location.host(),
            None => return Err(site.unknown(location).context(invalid())),
        };
        ensure!(
            selected.get_or_insert_with(|| name.to_owned()) == name,
            "the paths and --journal name different nameservices; search each nameservice separately"
        );
    }
    Ok(journal.map(str::to_owned).or(selected))
}

async fn is_archived(nameservice: &str, archive: Option<&str>) -> Result<bool> {
    let Some(archive) = archive else { return Ok(false) };
    for restorer in Restorer::open_all(&Store::open(archive)?).await? {
        let owner = restorer.namespace().await?.and_then(|namespace| namespace.owner);
        if owner.is_some_and(|owner| owner.nameservice == nameservice) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The file systems that the site files define.
struct FileSystems<'a> {
    conf: &'a Configuration,
    journals: Vec<ConfiguredJournal>,
}

fn name(journal: &ConfiguredJournal) -> &str {
    journal.nameservice.as_deref().unwrap_or(journal.id())
}

impl FileSystems<'_> {
    fn by_journal_id<'a>(&'a self, given: &'a str) -> &'a str {
        self.journals.iter().find(|journal| journal.id() == given).map_or(given, name)
    }

    fn by_authority(&self, location: Location<'_>) -> Option<&str> {
        let given = HostPort::parse(location.authority, NAMENODE_RPC_PORT).ok();
        let is_given = |address: &HostPort| {
            let given = given.as_ref().filter(|given| given.port == address.port);
            given.is_some_and(|given| given.host.eq_ignore_ascii_case(&address.host))
        };
        let is_named = |journal: &&ConfiguredJournal| {
            let namenodes = journal.namenodes.iter();
            journal.nameservice.as_deref() == Some(location.host())
                || namenodes.flat_map(|one| one.service.iter().chain([&one.client])).any(is_given)
        };
        self.journals.iter().find(is_named).map(name)
    }

    /// Returns the `hdfs://` URI that `text` stands for; `None` if it names no nameservice.
    fn hdfs_uri(&self, text: &str) -> Result<Option<String>> {
        let globs = parse(text)?;
        let given = Location::of(text);
        ensure!(
            names(given.path).skip_while(|name| *name != ".snapshot").count() <= 2,
            "a file in a snapshot never changes, so the edit log does not name it. Omit \
             `.snapshot/NAME` to search for the live file, or end the path there to search for the \
             snapshot"
        );
        let default = self.conf.trimmed(DEFAULT_FS).ok().flatten().unwrap_or_default();
        let file_system = match (given.scheme, given.authority) {
            ("hdfs", "") => return Ok(None),
            ("", "") => Location::of(&default),
            ("hdfs" | "", _) => return Ok(Some(text.to_owned())),
            ("viewfs", "") if default.starts_with("viewfs:") => Location::of(&default),
            ("viewfs", _) => given,
            (scheme, _) => bail!("the edit log has no paths of the scheme {scheme}. {ADVICE}"),
        };
        let table =
            format!("the mount table of {}://{}", file_system.scheme, file_system.authority);
        let is_routed = file_system.scheme == "hdfs"
            && self.by_authority(file_system).is_none()
            && is_router(self.conf, file_system);
        match viewfs_route(self.conf, file_system, given.path, &globs) {
            Route::Direct if given.scheme.is_empty() && !is_routed => Ok(None),
            Route::Mounted(uri) if !uri.starts_with("hdfs://") => {
                bail!("{table} leads to {uri}, which is not in HDFS")
            }
            Route::Mounted(uri)
                if given.scheme.is_empty()
                    && names(Location::of(&uri).path).eq(names(given.path)) =>
            {
                Ok(Some(uri))
            }
            Route::Mounted(uri) => bail!(
                "the path goes through {table}, and the edit log has only its target. Use {} instead",
                quote(&uri)
            ),
            Route::Direct | Route::Unknown => {
                bail!(
                    "the path goes through {table}, and the edit log has only its target. {ADVICE}"
                )
            }
        }
    }

    fn unknown(&self, location: Location<'_>) -> anyhow::Error {
        let known = self.journals.iter().map(name).join(", ");
        anyhow::anyhow!(
            "{} is not a nameservice or a NameNode with a journal in the site files, which have {}. \
             For another cluster, pass its site files with --config. For this cluster, use {}",
            location.authority,
            if known.is_empty() { "no journal" } else { &known },
            quote(&format!("hdfs://{}", location.path))
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SITE: &str = "dfs.nameservices=a,b,fed dfs.internal.nameservices=a,b \
        dfs.ha.namenodes.a=nn1 dfs.namenode.rpc-address.a.nn1=nn01:8020 \
        dfs.namenode.servicerpc-address.a.nn1=nn01:8022 \
        dfs.ha.namenodes.fed=r1 dfs.namenode.rpc-address.fed.r1=router:8888 \
        dfs.namenode.shared.edits.dir.a=qjournal://n:1/ja \
        dfs.namenode.shared.edits.dir.b=qjournal://n:1/jb \
        fs.viewfs.mounttable.v.link./sales=hdfs://a/data/sales/ \
        fs.viewfs.mounttable.v.link./sales/old=hdfs://b/ \
        fs.viewfs.mounttable.v.link./user/anna=hdfs://b/user/anna \
        fs.viewfs.mounttable.v.link./cloud=s3a://bucket/x \
        fs.viewfs.mounttable.a.link./logs=hdfs://b/l \
        fs.viewfs.mounttable.f.linkFallback=hdfs://a/rest \
        fs.viewfs.mounttable.r.linkRegex.^/(?<u>.+)=hdfs://a/$u";

    #[tokio::test]
    async fn a_path_selects_its_nameservice_or_is_refused() {
        let overloaded = "hdfs://a fs.hdfs.impl=org.apache.hadoop.hdfs.ViewDistributedFileSystem";
        for (default, paths, journal, expected) in [
            ("hdfs://a", "/x hdfs:///y", None, "None"),
            ("hdfs://a", "/x", Some("b"), "Some(\"b\")"),
            ("s3a://bucket", "/x", None, "None"),
            ("hdfs://elsewhere", "/x", None, "None"),
            ("hdfs://a", "hdfs://b/x hdfs://b:8020/y", Some("jb"), "Some(\"jb\")"),
            ("hdfs://a", "hdfs://NN01/x hdfs://nn01:8022/x //a/x", None, "Some(\"a\")"),
            ("hdfs://a", "hdfs://a/x hdfs://b/x", None, "different nameservices"),
            ("hdfs://a", "hdfs://a/x", Some("jb"), "different nameservices"),
            ("hdfs://a", "hdfs://other/x", Some("a"), "which have a, b"),
            ("hdfs://a", "hdfs://nn01:9000/x", None, "use hdfs:///x"),
            ("hdfs://a", "hdfs://ja/x", None, "ja is not a nameservice"),
            ("hdfs://a", "hdfs://fed/x", None, "fed is not a nameservice"),
            ("hdfs://a", "//data/x", None, "data is not a nameservice"),
            ("hdfs://a", "webhdfs://a/x", None, "scheme webhdfs"),
            ("hdfs://a", "/x/.snapshot/s/y", None, "Omit `.snapshot/NAME`"),
            ("hdfs://a", "/x/.snapshot/s/", None, "None"),
            ("hdfs://a", "file:/x", None, "scheme file"),
            ("hdfs://fed", "/x", Some("a"), "mount table of hdfs://fed"),
            ("hdfs://fed", "hdfs://a/x", None, "Some(\"a\")"),
            ("viewfs://v", "/sales/x*", None, "Use 'hdfs://a/data/sales/x*' instead"),
            ("viewfs://v", "viewfs:///sales/old/x", None, "Use hdfs://b/x instead"),
            ("viewfs://v", "/sales/old", None, "Use hdfs://b/ instead"),
            ("viewfs://v", "/user/anna/x", None, "Some(\"b\")"),
            ("viewfs://v", "/data/sales", None, "None"),
            ("viewfs://v", "/cloud/y", None, "s3a://bucket/x/y, which is not in HDFS"),
            ("viewfs://v", "/user", None, ADVICE),
            ("viewfs://v", "/sales", None, ADVICE),
            ("viewfs://v", "/s*/x", None, ADVICE),
            ("viewfs://f", "/x", None, "Use hdfs://a/rest/x instead"),
            ("viewfs://r", "/x", None, ADVICE),
            ("viewfs:///", "/x", None, ADVICE),
            (overloaded, "/logs/x", None, "Use hdfs://b/l/x instead"),
            (overloaded, "/x", None, "None"),
        ] {
            let settings = format!("{SITE} {DEFAULT_FS}={default}");
            let pairs = settings.split(' ').filter_map(|pair| pair.split_once('='));
            let conf = Configuration::of_pairs(&pairs.collect_vec());
            let paths = paths.split(' ').map(str::to_owned).collect_vec();
            let result = match select_nameservice(&paths, journal, Some(&conf), None).await {
                Ok(selected) => format!("{selected:?}"),
                Err(error) => format!("{error:#}"),
            };
            assert!(result.contains(expected), "{default} {paths:?}: {result}");
        }
    }
}
