use std::fmt::Write;
use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use axum::body::Body;
use axum::extract::State;
use axum::http::{Response, Uri};
use tokio::task::spawn_blocking;
use tracing::info;

use super::page::{HTML, Query, TEXT, escape, page};
use super::site::Shared;
use crate::journal::{JournalStatus, Writer};
use crate::logging::{LevelName, LogLevels};

/// Serves `/stacks`: lists each thread with the kernel function in which it is waiting, and each
/// journal with its current work. Hadoop lists thread stack traces instead.
pub(super) async fn stacks(State(shared): State<Arc<Shared>>) -> Response<Body> {
    let text = spawn_blocking(move || {
        let journals = shared.site.node.loaded();
        let statuses: Vec<JournalStatus> = journals.iter().map(|one| one.status()).collect();
        describe(Path::new("/proc/self/task"), &statuses)
    });
    page(TEXT, text.await.unwrap_or_default())
}

fn describe(tasks: &Path, journals: &[JournalStatus]) -> String {
    let mut threads: Vec<String> = fs::read_dir(tasks)
        .into_iter()
        .flatten()
        .flatten()
        .map(|task| thread(&task.path()))
        .collect();
    threads.sort();
    let mut out = format!("Process Thread Dump: \n{} active threads\n", threads.len());
    threads.iter().for_each(|thread| out.push_str(thread));
    for journal in journals {
        let _ = writeln!(out, "{}", one_journal(journal));
    }
    out
}

fn thread(task: &Path) -> String {
    let read =
        |file: &str| fs::read_to_string(task.join(file)).unwrap_or_default().trim().to_owned();
    let known = |text: String| if text.is_empty() { "unknown".to_owned() } else { text };
    let id = task.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let stat = read("stat");
    let state = stat.rsplit_once(") ").and_then(|(_, rest)| rest.chars().next()).unwrap_or('?');
    let syscall = read("syscall");
    let syscall = syscall.split(' ').next().unwrap_or_default().to_owned();
    format!(
        "Thread {id} ({}):\n  State: {state}\n  Waiting in: {}\n  System call: {}\n",
        read("comm"),
        known(read("wchan")),
        known(syscall),
    )
}

fn one_journal(journal: &JournalStatus) -> String {
    let segment = journal.open_segment.map_or("none".to_owned(), |first| first.to_string());
    let mut line = format!(
        "Journal {}: promised epoch {}, writer epoch {}, open segment {segment}, last written {}",
        journal.id, journal.last_promised_epoch, journal.last_writer_epoch, journal.highest_written,
    );
    let _ = write!(line, ", {}", journal.standing);
    if let Some(reason) = &journal.out_of_service {
        let _ = write!(line, ", OUT OF SERVICE: {reason}");
    }
    if let Some(Writer { address, epoch, since, last_request }) = journal.writer {
        let _ = write!(
            line,
            "\n  writer {address}, epoch {epoch}, for {:.0?}, last request {:.1?} ago",
            age(since),
            age(last_request)
        );
    }
    if let Some(last) = journal.last_write {
        let _ = write!(line, "\n  last batch written {:.1?} ago", age(last));
    }
    if let Some(since) = journal.queued_since {
        let _ = write!(line, "\n  a request has been queued for {:.1?}", since.elapsed());
    }
    if let Some(running) = journal.running {
        let _ = write!(line, "\n  {} for {:.1?}", running.what, running.since.elapsed());
    }
    for (segment, damage) in &journal.damaged_segments {
        let _ = write!(line, "\n  DAMAGED {segment}: {}", damage.what);
    }
    if let Some(rejoin) = &journal.rejoin {
        let (segments, needed) = (rejoin.segments, rejoin.needed);
        let _ = write!(line, "\n  {segments} of {needed} segments; {}", rejoin.waiting_for);
    }
    line
}

/// Returns the time elapsed since `at`; zero if the clock was set back.
fn age(at: SystemTime) -> Duration {
    SystemTime::now().duration_since(at).unwrap_or_default()
}

/// `hadoop daemonlog` prints the lines that start with this marker, without their tags.
const MARKER: &str = "<!-- OUTPUT -->";

const FORMS: &str = "<br /><hr /><h3>Get / Set</h3>\n\
    <form>Class Name: <input type='text' size='50' name='log' />\n\
    <input type='submit' value='Get Log Level' /></form>\n\
    <form>Class Name: <input type='text' size='50' name='log' />\n\
    Level: <input type='text' name='level' />\n\
    <input type='submit' value='Set Log Level' /></form>\n";

/// Serves `/logLevel`, which shows and changes log levels (`LogLevel.Servlet`).
pub(super) async fn log_level(State(shared): State<Arc<Shared>>, uri: Uri) -> Response<Body> {
    page(HTML, answer(&Query::parse(uri.query()), &shared.site.logging))
}

fn answer(query: &Query, levels: &LogLevels) -> String {
    let mut out = "<html>\n<title>Log Level</title>\n<body>\n<h1>Log Level</h1>\n".to_owned();
    if let Some(logger) = query.trimmed("log") {
        out.push_str("<br /><hr /><h3>Results</h3>\n");
        for line in results(logger, query.trimmed("level"), levels) {
            out.push_str(&format!("{MARKER}{line}<br />\n"));
        }
    }
    out.push_str(FORMS);
    out.push_str("</body></html>\n");
    out
}

fn results(logger: &str, level: Option<&str>, levels: &LogLevels) -> Vec<String> {
    let mut lines = vec![
        format!("Submitted Class Name: <b>{}</b>", escape(logger)),
        "Log Class: <b>tracing</b>".to_owned(),
    ];
    if let Some(level) = level {
        let shown = escape(level);
        lines.push(format!("Submitted Level: <b>{shown}</b>"));
        lines.push(match LevelName::parse(level).map(|level| levels.set(logger, level)) {
            None => format!("Bad Level : <b>{shown}</b>"),
            Some(Err(error)) => format!("Cannot set the level: {}", escape(&error.to_string())),
            Some(Ok(())) => {
                info!("set the log level of {logger:?} to {level:?}");
                format!("Setting Level to {shown} ...")
            }
        });
    }
    lines.push(format!("Effective Level: <b>{}</b>", levels.effective(logger)));
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jn_131_the_dump_lists_this_thread() {
        let text = describe(Path::new("/proc/self/task"), &[]);
        assert!(text.starts_with("Process Thread Dump: "));
        assert!(text.contains("\nThread ") && text.contains("  State: "));
    }

    #[test]
    fn thread_dump_works_without_procfs() {
        let text = describe(Path::new("/nonexistent"), &[]);
        assert_eq!(text, "Process Thread Dump: \n0 active threads\n");
    }

    /// Returns the output of `hadoop daemonlog`.
    fn output(query: &str, levels: &LogLevels) -> Vec<String> {
        let tags = regex::Regex::new("<[^>]*>").unwrap();
        let page = answer(&Query::parse(Some(query)), levels);
        let lines = page.lines().filter(|line| line.starts_with(MARKER));
        lines.map(|line| tags.replace_all(line, "").into_owned()).collect()
    }

    #[test]
    fn jn_131_daemonlog_reads_back_the_level_it_set() {
        let levels = LogLevels::default();
        assert_eq!(output("", &levels), [""; 0]);
        assert_eq!(
            output("log=org.apache.hadoop.ipc.Server&level=debug", &levels),
            [
                "Submitted Class Name: org.apache.hadoop.ipc.Server",
                "Log Class: tracing",
                "Submitted Level: debug",
                "Setting Level to debug ...",
                "Effective Level: DEBUG",
            ]
        );
        let again = output("log=org.apache.hadoop.ipc.Server", &levels);
        assert_eq!(again.last().unwrap(), "Effective Level: DEBUG");
    }

    #[test]
    fn bad_levels_and_markup_change_nothing() {
        let levels = LogLevels::default();
        let lines = output("log=x&level=%3Cb%3Eloud", &levels);
        assert!(lines.contains(&"Bad Level : &lt;b&gt;loud".to_owned()));
        assert_eq!(lines.last().unwrap(), "Effective Level: INFO");
        assert!(!answer(&Query::parse(Some("log=%3Cscript%3E")), &levels).contains("<script>"));
    }
}
