//! The host, logging and terminal items of `hadoop-common`.

mod host {

    use hadoop_common::host::user_name;

    signatures! {
        user_name(u32) -> String;
    }
}

mod host_acceptor {
    use std::sync::Arc;
    use std::time::Duration;

    use hadoop_common::host::acceptor::{Acceptor, Overflow, Slot};
    use hadoop_common::host::descriptors::AcceptFailures;

    variants!(Overflow: Wait, Close);
    signatures! {
        Acceptor::new(&'static str, usize, Overflow) -> Acceptor;
        Slot::wanted(&Slot, Duration).await -> ();
    }
}

mod host_descriptors {
    use std::io;
    use std::time::Instant;

    use hadoop_common::host::descriptors::{
        AcceptFailures, Episode, OTHER_PART, RPC_PART, connections_in,
    };

    constant!(OTHER_PART: u64);
    constant!(RPC_PART: u64);
    signatures! {
        AcceptFailures::new(&'static str) -> AcceptFailures;
        AcceptFailures::pause(&mut AcceptFailures, &io::Error).await -> ();
        Episode::begins(&mut Episode) -> bool;
        connections_in(u64) -> usize;
    }
}

mod host_files {
    use std::io;
    use std::path::Path;

    use hadoop_common::host::files::{existing_parent, explain, ownership};

    signatures! {
        existing_parent(&Path) -> Option<&Path>;
        explain(&Path, io::Error) -> io::Error;
        ownership(&Path) -> io::Result<String>;
    }
}

mod host_ports {
    use std::io;
    use std::net::SocketAddr;

    use hadoop_common::host::ports::{
        Daemon, JOURNALNODE, Kind, Obstacle, PortOwner, Process, ZKFC, explain, overlap, try_bind,
    };

    fields!(Daemon {
        title: &'static str, program: &'static str, java_class: &'static str,
        java_name: &'static str,
    });
    constant!(JOURNALNODE: Daemon);
    variants!(Kind: Ours, Javas, Other);
    fields!(Obstacle { owner: Option<PortOwner>, reason: String, remedy: String });
    variants!(PortOwner: Process, User);
    fields!(Process { pid: u32, .. });
    constant!(ZKFC: Daemon);
    signatures! {
        Obstacle::of(Daemon, SocketAddr, &io::Error) -> Obstacle;
        PortOwner::Process(Process) -> PortOwner;
        PortOwner::User(String) -> PortOwner;
        PortOwner::of(SocketAddr) -> Option<PortOwner>;
        PortOwner::kind(&PortOwner, Daemon) -> Option<Kind>;
        PortOwner::describe(&PortOwner, Daemon) -> String;
        Process::of(u32) -> Option<Process>;
        Process::kind(&Process, Daemon) -> Kind;
        Process::describe(&Process, Daemon) -> String;
        explain(Daemon, SocketAddr, &io::Error) -> io::Error;
        overlap(SocketAddr, SocketAddr) -> bool;
        try_bind(SocketAddr) -> io::Result<()>;
    }
}

mod logging {

    use hadoop_common::logging::{LogFormat, OneLine};

    variants!(LogFormat: Text, Json);
    signatures! {
        LogFormat::of_process(&str) -> LogFormat;
    }
}

mod mutant {

    use hadoop_common::mutant::is;

    signatures! {
        is(&str) -> bool;
    }
}

mod prometheus {
    use std::collections::BTreeMap;

    use hadoop_common::prometheus::{Exposition, Labels};

    signatures! {
        Exposition::add(&mut Exposition, (&str, &str), (&'static str, &str), Labels<'_>, f64) -> ();
        Exposition::text(&Exposition) -> String;
    }
}

mod supervisor {
    use std::time::{Duration, Instant};

    use hadoop_common::supervisor::{Supervisor, Watchdog};

    signatures! {
        Supervisor::of_process() -> Supervisor;
        Supervisor::ready(&Supervisor) -> ();
        Supervisor::stopping(&Supervisor) -> ();
        Supervisor::main_process(&Supervisor, u32) -> ();
        Watchdog::of_process() -> Watchdog;
        Watchdog::longest_turn(&Watchdog) -> Option<Duration>;
        Watchdog::tick(&mut Watchdog) -> ();
        Watchdog::turned(&mut Watchdog) -> ();
    }
}

mod tools {
    use std::io;

    use hadoop_common::tools::{ToolExit, report};

    variants!(ToolExit: Clean, Found, Failed);
    signatures! {
        ToolExit::status(ToolExit) -> u8;
        ToolExit::failed(&str, String) -> ToolExit;
        ToolExit::of(&str, io::Result<ToolExit>) -> ToolExit;
        report(&str, String) -> ();
    }
}

mod tools_finding {

    use hadoop_common::tools::ToolExit;
    use hadoop_common::tools::finding::{Finding, Verdict, report};

    fields!(Finding {
        area: &'static str, subject: String, verdict: Verdict, found: String,
        remedy: Option<String>,
    });
    variants!(Verdict: Good, Unknown, Doubtful, Bad);
    signatures! {
        Finding::at_most(Finding, Verdict) -> Finding;
        report(&str, &[Finding], bool) -> ToolExit;
    }
}

mod tools_listening {
    use std::net::SocketAddr;

    use hadoop_common::conf::Configuration;
    use hadoop_common::host::ports::Daemon;
    use hadoop_common::tools::finding::Finding;
    use hadoop_common::tools::listening::check;

    signatures! {
        check(Daemon, &Configuration, &str, SocketAddr) -> Finding;
    }
}

mod tools_names {
    use std::collections::BTreeMap;
    use std::time::Duration;

    use hadoop_common::tools::finding::Finding;
    use hadoop_common::tools::names::Hosts;

    signatures! {
        Hosts::add(&mut Hosts, &str, String) -> ();
        Hosts::check(Hosts, Duration) -> Vec<Finding>;
    }
}

mod tools_site_files {

    use hadoop_common::conf::Configuration;
    use hadoop_common::tools::finding::Finding;
    use hadoop_common::tools::site_files::{AREA, check, remedy};

    constant!(AREA: &str);
    signatures! {
        check(&Configuration) -> Vec<Finding>;
        remedy(&Configuration, &str) -> String;
    }
}

mod tools_table {

    use hadoop_common::tools::table::{Cell, render, shown};
    use hadoop_common::tools::terminal::{OutputStyle, Tone};

    signatures! {
        Cell::state(String, Option<Tone>) -> Cell;
        render(usize, [&str; 2], &[[Cell; 2]], OutputStyle) -> String;
    }
}

mod tools_terminal {
    use std::borrow::Cow;

    use hadoop_common::tools::terminal::{
        OutputStyle, Tone, can_erase, columns, has_colours, line, printable,
    };

    fields!(OutputStyle { width: Option<usize>, colours: bool });
    variants!(Tone: Good, Warning, Bad);
    signatures! {
        OutputStyle::of_stdout() -> OutputStyle;
        OutputStyle::paint(OutputStyle, Option<Tone>, &str) -> String;
        line(String) -> String;
        printable(&str) -> Cow<'_, str>;
    }
}

mod tools_time {
    use std::time::{Duration, SystemTime};

    use hadoop_common::tools::time::{
        ago, java_date, now_ms, parse_utc, remaining, span, utc, utc_with_ms,
    };

    signatures! {
        ago(u64, u64) -> String;
        java_date(SystemTime) -> String;
        now_ms() -> u64;
        parse_utc(&str) -> Option<u64>;
        remaining(u64, u64, Duration) -> Option<Duration>;
        span(Duration) -> String;
        utc(u64) -> String;
        utc_with_ms(u64) -> String;
    }
}
