//! Copies and compares the contents of files with `hdfs dfs`. All paths are raw, so encrypted files
//! are never decrypted.

use std::fs::File;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use futures_util::future::try_join_all;
use hadoop_conf::{Configuration, HostPort};
use hadoop_proto::client_protocol::FileStatus;
use rustix::fs::OFlags;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, BufReader};
use tokio::process::Command;

use crate::commands::restore::console::{Stage, say};
use crate::input::glob::escape_glob;
use crate::restore::deleted::hdfs::RAW;

/// The total size of the paths on one command line. Linux allows about 2 MiB.
const ARGUMENT_BYTES: usize = 512 << 10;
const COMPARED_BYTES: u64 = 1 << 20;
const MAX_ERROR_LINES: usize = 5;

/// The number of files that are copied at a time, by threads or else by separate JVMs.
const PARALLEL_COPIES: usize = 16;

/// Fewer files do not justify the start of another JVM.
const FILES_PER_JVM: usize = 200;

/// By default, a client sleeps for 400 ms if the DataNodes have not reported a file's last block
/// yet. These settings retry sooner, and give up after about the same total time.
const THREAD_OPTIONS: [&str; 2] = [
    "-Ddfs.client.block.write.locateFollowingBlock.initial.delay.ms=25",
    "-Ddfs.client.block.write.locateFollowingBlock.retries=9",
];

/// Hadoop's file system shell, pointed at one NameNode.
pub(super) struct FsShell<'a> {
    program: &'a Path,
    conf: &'a Configuration,
    uri: String,
    locale: Option<String>,
    /// Whether `-cp` has the option `-t`, which came with Hadoop 3.3.2.
    has_threads: bool,
    /// Each JVM inherits this lock, because a JVM keeps copying if this process is killed.
    lock: &'a File,
}

/// A file and its copy.
pub(super) struct FilePair {
    pub(super) source: String,
    pub(super) copy: String,
    pub(super) bytes: u64,
}

impl<'a> FsShell<'a> {
    /// Checks that the command works. `files` is the number of files to copy.
    pub(super) async fn open(
        program: &'a Path,
        conf: &'a Configuration,
        namenode: &HostPort,
        lock: &'a File,
        files: usize,
    ) -> Result<Self> {
        let uri = format!("hdfs://{namenode}");
        let locale = utf8_locale().await;
        let mut shell = Self { program, conf, uri, locale, has_threads: false, lock };
        let errors = run(shell.command(&["-test", "-d"], ["/"])?).await.with_context(|| {
            format!(
                "cannot run {}; specify the path to Hadoop's `hdfs` command with --hdfs",
                program.display()
            )
        })?;
        ensure!(
            errors.is_none(),
            "`hdfs dfs` cannot access HDFS: {}. With Kerberos, run kinit as an HDFS superuser \
             first",
            errors.unwrap_or_default().join("; ")
        );
        if files > PARALLEL_COPIES {
            let usage = shell.command(&["-usage", "cp"], [])?.output().await?;
            shell.has_threads = String::from_utf8_lossy(&usage.stdout).contains("[-t ");
        }
        Ok(shell)
    }

    /// Returns the largest number of files that one JVM should copy, out of `total`.
    pub(super) fn share(&self, total: usize) -> usize {
        if self.has_threads { total } else { total.div_ceil(max_jvms()).max(FILES_PER_JVM) }
    }

    /// Copies trees into a directory, or one file to a new name. Skips each entry whose name is
    /// taken by a file. The copies get the block layout of `model`. Returns the last error
    /// messages.
    pub(super) async fn copy(
        &self,
        sources: &[&str],
        target: &str,
        model: &FileStatus,
    ) -> Result<Vec<String>> {
        let FileStatus { block_size, replication, .. } = model;
        let layout =
            [format!("-Ddfs.blocksize={block_size}"), format!("-Ddfs.replication={replication}")];
        let threads = PARALLEL_COPIES.to_string();
        let mut options = vec![&layout[0], &layout[1], "-Dfs.permissions.umask-mode=077"];
        match self.has_threads {
            true => options.extend(THREAD_OPTIONS.into_iter().chain(["-cp", "-t", &threads])),
            false => options.push("-cp"),
        }
        let mut errors = Vec::new();
        for batch in batches(sources, |source| source.len()) {
            let command = self.command(&options, batch.iter().copied().chain([target]))?;
            errors.extend(run(command).await?.unwrap_or_default());
        }
        Ok(errors)
    }

    /// Reads all files, and returns a pair that differs or cannot be read.
    pub(super) async fn find_difference<'b>(
        &self,
        pairs: &'b [FilePair],
    ) -> Result<Option<&'b FilePair>> {
        let stage = Stage::new(pairs.len(), "files compared");
        // A comparison takes two JVMs, and keeps them busy.
        let share = pairs.len().div_ceil(max_jvms().div_ceil(8)).max(FILES_PER_JVM);
        let parts = pairs.chunks(share).map(|part| self.compare(part, &stage));
        Ok(try_join_all(parts).await?.into_iter().flatten().next())
    }

    async fn compare<'b>(
        &self,
        pairs: &'b [FilePair],
        stage: &Stage,
    ) -> Result<Option<&'b FilePair>> {
        for batch in batches(pairs, |pair| pair.source.len().max(pair.copy.len())) {
            let cat = |path: fn(&FilePair) -> &str| {
                let mut command = self.command(&["-cat"], batch.iter().map(path))?;
                let mut child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
                anyhow::Ok((child.stdout.take().context("no pipe")?, child))
            };
            let mut source = cat(|pair| &pair.source)?;
            let mut copy = cat(|pair| &pair.copy)?;
            for pair in batch {
                if equal_bytes(&mut source.0, &mut copy.0, pair.bytes).await? != Some(pair.bytes) {
                    return Ok(Some(pair));
                }
                stage.advance();
            }
            if equal_bytes(&mut source.0, &mut copy.0, u64::MAX).await?.is_none()
                || !(source.1.wait().await?.success() && copy.1.wait().await?.success())
            {
                return Ok(batch.last());
            }
        }
        Ok(None)
    }

    fn command<'b>(
        &self,
        options: &[&str],
        paths: impl IntoIterator<Item = &'b str>,
    ) -> Result<Command> {
        let mut command = Command::new(self.program);
        command.args(["dfs", "-fs", &self.uri]).args(options);
        command.args(paths.into_iter().map(|path| format!("{RAW}{}", escape_glob(path))));
        command.envs(self.conf.conf_dir().map(|directory| ("HADOOP_CONF_DIR", directory)));
        command.envs(self.locale.iter().map(|locale| ("LC_ALL", locale)));
        command.stdin(self.lock.try_clone()?).kill_on_drop(true);
        Ok(command)
    }
}

/// Returns the number of JVMs that may run at a time.
pub(super) fn max_jvms() -> usize {
    std::thread::available_parallelism().map_or(4, |cpus| 4 * cpus.get()).min(PARALLEL_COPIES)
}

/// Runs a command. If it fails, returns its last messages, except those about skipped entries.
async fn run(mut command: Command) -> Result<Option<Vec<String>>> {
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
    let mut lines = BufReader::new(child.stderr.take().context("no pipe")?).split(b'\n');
    let mut errors = Vec::new();
    while let Some(line) = lines.next_segment().await? {
        let is_skipped = line.ends_with(b"File exists") || line.ends_with(b"Is not a directory");
        if !is_skipped && !line.starts_with(b"\t") {
            errors.push(String::from_utf8_lossy(&line).into_owned());
            errors.drain(..errors.len().saturating_sub(MAX_ERROR_LINES));
        }
    }
    Ok((!child.wait().await?.success()).then_some(errors))
}

/// Reads up to `limit` bytes from both streams. Returns their number, or `None` if they differ.
async fn equal_bytes<R: AsyncRead + Unpin>(
    one: &mut R,
    other: &mut R,
    limit: u64,
) -> Result<Option<u64>> {
    let mut total = 0;
    loop {
        let read = async |stream: &mut R| {
            let mut chunk = Vec::new();
            stream
                .take(COMPARED_BYTES.min(limit - total))
                .read_to_end(&mut chunk)
                .await
                .map(|_| chunk)
        };
        let (left, right) = tokio::try_join!(read(one), read(other))?;
        if left != right || left.is_empty() {
            return Ok((left == right).then_some(total));
        }
        total += left.len() as u64;
    }
}

fn batches<T>(items: &[T], bytes: impl Fn(&T) -> usize) -> impl Iterator<Item = &[T]> {
    let mut used = 0;
    items.split_inclusive(move |item| {
        used = used % ARGUMENT_BYTES + RAW.len() + bytes(item);
        used >= ARGUMENT_BYTES
    })
}

/// Waits for earlier recoveries on this host, and keeps later ones waiting.
pub(super) fn lock(namenode: &HostPort) -> Result<File> {
    let user = rustix::process::geteuid().as_raw();
    let path = std::env::temp_dir().join(format!("journalnode-recovery-{user}-{namenode}.lock"));
    let mut options = File::options();
    options.read(true).append(true).create(true).mode(0o600);
    let file = options.custom_flags(OFlags::NOFOLLOW.bits().cast_signed()).open(&path);
    let file = file.with_context(|| {
        format!("cannot open {}; set TMPDIR to a writable directory", path.display())
    })?;
    if file.try_lock().is_err() {
        say(format_args!("Waiting for an earlier recovery, which has locked {}", path.display()));
        file.lock()?;
    }
    Ok(file)
}

/// Returns an installed UTF-8 locale. In any other locale, a JVM garbles non-ASCII arguments.
async fn utf8_locale() -> Option<String> {
    let output = Command::new("locale").arg("-a").output().await.ok()?;
    let names = String::from_utf8_lossy(&output.stdout);
    let names =
        names.lines().filter(|name| name.to_lowercase().replace('-', "").ends_with(".utf8"));
    names
        .min_by_key(|name| !name.starts_with("C.") && !name.starts_with("en_US"))
        .map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_million_paths_are_split_into_few_command_lines() {
        let paths = vec![100; 1_000_000];
        let sizes: Vec<_> = batches(&paths, |bytes| *bytes).map(<[_]>::len).collect();
        assert_eq!((sizes.len(), sizes.iter().sum()), (218, paths.len()));
        assert_eq!(escape_glob("/a[1]*"), r"/a\[1\]\*");
    }

    #[tokio::test]
    async fn a_different_or_shorter_stream_is_noticed() {
        for (mut copy, expected) in [(&b"abcd"[..], Some(3)), (b"abd", None), (b"ab", None)] {
            assert_eq!(equal_bytes(&mut &b"abc"[..], &mut copy, 3).await.unwrap(), expected);
        }
    }
}
