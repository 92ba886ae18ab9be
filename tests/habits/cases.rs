//! Generates the cases. The commands are functions of `host.sh`.

use std::collections::BTreeSet;

use rustix::process::Signal;

/// The name of the case in which a running daemon can start no further thread.
pub(crate) const NO_NEW_THREADS: &str = "limit nproc 1 while idle";

/// The name of the case in which a port that Hadoop's daemon lacks is taken.
pub(crate) const ADDITIONAL_PORT: &str = "start with the additional port in use";

/// Something that an operator, a cron job or an agent does to a healthy host.
#[derive(Default)]
pub(crate) struct Case {
    pub(crate) name: String,
    /// The command that runs before the first start.
    pub(crate) prepare: String,
    pub(crate) apply: String,
    /// The command that corrects a lasting change. Such a change is also tested across restarts.
    pub(crate) undo: Option<String>,
}

impl Case {
    fn once(name: &str, apply: &str) -> Self {
        Self { name: name.to_owned(), apply: apply.to_owned(), ..Self::default() }
    }

    fn lasting(name: &str, apply: &str, undo: &str) -> Self {
        Self { undo: Some(undo.to_owned()), ..Self::once(name, apply) }
    }

    fn after(self, prepare: &str) -> Self {
        Self { prepare: prepare.to_owned(), ..self }
    }

    /// The case in which both daemons must pass every check.
    pub(crate) fn control() -> Self {
        Self::lasting("files untouched", "true", "repair_files").after("way=script")
    }
}

/// Returns all cases for a daemon whose files match these patterns. A directory ends with a slash.
pub(crate) fn generate(files: &BTreeSet<String>) -> Vec<Case> {
    let groups = [limits(), signals(), logs(), disks(), starts(), cron_jobs(), permissions(files)];
    groups.into_iter().flatten().collect()
}

fn signals() -> Vec<Case> {
    use Signal as S;
    let crashes = [S::ILL, S::TRAP, S::ABORT, S::BUS, S::FPE, S::KILL, S::SEGV, S::XCPU, S::SYS];
    let requests = [S::HUP, S::INT, S::TERM, S::USR2];
    let separate: Vec<_> = crashes.into_iter().chain(requests).map(Signal::as_raw).collect();
    // glibc reserves 32 and 33.
    let others = (1..=31).chain(34..=64).filter(|number| !separate.contains(number));
    let others: Vec<_> = others.map(|number| number.to_string()).collect();
    let mut commands = vec![
        ("QUIT", "signal QUIT".to_owned()),
        ("PIPE and XFSZ", "signal PIPE XFSZ".to_owned()),
        ("others", format!("signal {} CONT", others.join(" "))),
        ("USR2", "reload && signal QUIT".to_owned()),
    ];
    commands.extend(["HUP", "INT", "TERM"].map(|name| (name, format!("signal_to_stop {name}"))));
    let mut cases = Vec::new();
    for way in ["foreground", "nohup", "script", "systemd", "ignoring"] {
        for (name, command) in &commands {
            let case = Case::once(&format!("signal {name}, {way}"), command);
            cases.push(case.after(&format!("way={way}")));
        }
    }
    let jstack = "jstack -J-Dsun.tools.attach.attachTimeout=500 $pid >&2; true";
    let in_foreground = [
        Case::once("signal from jstack", jstack),
        Case::once("signal during the start", "restart_under_signals"),
        Case::once("signal during a reload", "reload_under_signals"),
    ];
    cases.extend(in_foreground.map(|case| case.after("way=foreground")));
    let still_ignores_hup = "reload && grep '^SigIgn:.*[13579bdf]$' /proc/$pid/status";
    cases.push(Case::once("signal HUP stays ignored after a reload", still_ignores_hup));
    cases
}

fn permissions(files: &BTreeSet<String>) -> Vec<Case> {
    let mut cases = Vec::new();
    for file in files {
        let mut changes = vec!["chown root", "chmod 000", "chmod a-w"];
        if file.ends_with('/') {
            changes.extend(["chown -R root", "chmod -R 777"]);
        }
        // Only the script uses these two directories.
        let is_for_script = file.starts_with("logs") || file.starts_with("pids");
        for change in changes {
            let apply = format!("each '{file}' {change}");
            let case = Case::lasting(&format!("files {change} {file}"), &apply, "repair_files");
            cases.push(if is_for_script { case.after("way=script") } else { case });
        }
    }
    cases
}

fn limits() -> Vec<Case> {
    const MIB: u64 = 1 << 20;
    let limits: [(&str, &[u64]); 12] = [
        ("as", &[4096 * MIB]),
        ("cpu", &[3600]),
        ("data", &[512 * MIB]),
        ("fsize", &[0, MIB / 2, 2 * MIB]),
        ("locks", &[0]),
        ("memlock", &[0]),
        ("msgqueue", &[0]),
        ("nofile", &[64, 256]),
        ("nproc", &[1, 64]),
        ("rss", &[MIB]),
        ("sigpending", &[0]),
        ("stack", &[MIB]),
    ];
    // By default, Tokio stops a thread that has been idle for 10 s.
    let mut cases = vec![
        Case::once(NO_NEW_THREADS, "limit nproc 1 && sleep 12"),
        Case::once("limit nproc 1 while the index opens", "reopen_index_without_threads"),
        Case::once("limit nofile 12, soft", "crash; limit nofile 12:4096; start"),
    ];
    for (resource, values) in limits {
        for value in values {
            let apply = format!("limit {resource} {value}");
            cases.push(Case::lasting(&apply, &apply, &format!("unlimit {resource}")));
        }
    }
    cases
}

fn logs() -> Vec<Case> {
    let cases = [
        Case::lasting("log stalled", "stall_reader", "kill -CONT $reader"),
        Case::once("log stalled during a reload", "stall_reader && reload"),
        Case::once("log closed", "kill $reader; wait $reader; true"),
    ];
    cases.map(|case| case.after("start_reader")).into()
}

fn disks() -> Vec<Case> {
    let data = [0, 64, 4096, 50 * 1024].map(|kib| ("data", kib, "nohup"));
    let others = ["logs", "pids", "/tmp"].map(|disk| (disk, 0, "script"));
    let case = |(disk, kib, way)| {
        let name = format!("files with {kib} KiB free in {disk}");
        let undo = format!("leave_free {disk} 1000000");
        Case::lasting(&name, &format!("leave_free {disk} {kib}"), &undo)
            .after(&format!("way={way}"))
    };
    data.into_iter().chain(others).map(case).collect()
}

fn starts() -> Vec<Case> {
    let surroundings = [
        ("umask 000", "umask 000"),
        ("umask 077", "umask 077"),
        ("closed streams", "exec <&- >&- 2>&-"),
        ("a full output device", "exec &>/dev/full"),
        ("a deleted directory", "mkdir gone; cd gone; rmdir ../gone"),
        ("a closed directory", "mkdir closed; cd closed; chmod 0 ."),
        ("no variables", "unset HOME USER PATH"),
        ("wrong variables", "export HOME=/none TMPDIR=/none TZ=none LC_ALL=none RUST_LOG==="),
        ("a binary variable", r#"export NAME=$(printf "\377")"#),
    ];
    let port = "crash; occupy_port $extra_port; start";
    let mut cases = vec![Case::once(ADDITIONAL_PORT, port)];
    for (name, command) in surroundings {
        for way in ["nohup", "script"] {
            let through = format!(r#"bash -c '{command}; exec /usr/bin/env "$@"' bash"#);
            let apply = format!("crash; way={way} through=({through}); start");
            cases.push(Case::once(&format!("start with {name}, {way}"), &apply));
        }
    }
    cases
}

fn cron_jobs() -> Vec<Case> {
    let each_file = |command| {
        format!(
            "for f in $(find data conf -type f ! -name '*.bak'); do {command} || [ ! -e $f ]; done"
        )
    };
    let each_directory = |command| {
        format!("for d in $(find data conf -type d ! -name lost+found); do {command}; done")
    };
    let jobs = [
        ("copied", each_file("cp $f $f.bak")),
        ("hard-linked", each_file("ln -f $f $f.bak")),
        ("touched", each_file("touch -c $f")),
        ("backdated", each_file("touch -c -d 2001-01-01 $f")),
        ("postdated", each_file("touch -c -d 2037-01-01 $f")),
        ("in a snapshot", "each data/edits cp -al -t $(mktemp -d -p data)".to_owned()),
        ("in a copied journal", "[ ! -e data/edits/ns ] || cp -aT data/edits/ns{,.bak}".to_owned()),
        ("among stray files", each_directory(r"touch $d/{.nfs01,core,edits_,1,$'\377'}")),
        ("among dangling links", each_directory("ln -sfn /none $d/latest")),
        ("beside lost+found", each_directory("mkdir -p -m 700 $d/lost+found")),
        ("without locks", "find data pids -iname '*lock' -delete".to_owned()),
        ("without the index", "rm -rf data/edits-index; true".to_owned()),
        ("cleaned from /tmp", "find /tmp pids -xdev -mindepth 1 -delete; true".to_owned()),
        (
            "rotated",
            "for f in logs/*.log; do mv $f $f.1; install -m 644 /dev/null $f; done".to_owned(),
        ),
        ("truncated by logrotate", "truncate -s 0 logs/*.log".to_owned()),
    ];
    let case = |(name, job): (&str, String)| {
        Case::lasting(&format!("files {name}"), &job, "true").after("way=script")
    };
    let mut cases = Vec::from(jobs.map(case));
    cases.push(Case::once("files without home and site files", "rm -r home conf/*.xml"));
    cases.push(Case::once("files without the binary", "mv /run/bin /run/removed"));
    cases
}
