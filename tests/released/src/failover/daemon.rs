//! The items of `cli`, `controller`, `daemon` and `logging` in `failover`.

mod cli {
    use std::io;
    use std::io::{BufRead, Write};

    use failover::cli::{
        Action, Arguments, FormatOutcome, FormatRequest, USAGE, confirm, format, run,
    };
    use failover::coordination::LockOwner;
    use failover::coordination::zookeeper::{Administration, AncestorAcls};
    use failover::engine::LockError;
    use failover::settings::StartFailure;
    use hadoop_common::conf::Configuration;

    variants!(Action: Serve, Format);
    fields!(Arguments { 0: Vec<String> });
    variants!(FormatOutcome: Formatted, Denied, Locked);
    fields!(FormatRequest { force: u8, non_interactive: bool });
    constant!(USAGE: &str);
    signatures! {
        Action::Format(FormatRequest) -> Action;
        Arguments::ask_for_help(&[String]) -> bool;
        Arguments::action(&Arguments) -> Result<Action, StartFailure>;
        FormatOutcome::Locked(LockOwner) -> FormatOutcome;
        FormatOutcome::exit_code(FormatOutcome) -> u8;
        run(&Configuration, &Arguments).await -> Result<u8, StartFailure>;
    }

    fn call_confirm(question: &str, input: impl BufRead, output: impl Write) -> io::Result<bool> {
        confirm(question, input, output)
    }

    async fn call_format(
        administration: &Administration,
        request: FormatRequest,
        ancestors: AncestorAcls,
        confirm_format: impl FnOnce() -> bool,
    ) -> Result<FormatOutcome, LockError> {
        format(administration, request, ancestors, confirm_format).await
    }
}

mod controller {
    use std::sync::Arc;
    use std::time::Duration;

    use failover::controller::{
        ControllerExit, ControllerHandle, Ended, EventLoop, EventLoopParts, Mailbox, NameNodes,
        Parts, Timeline,
    };
    use failover::coordination::ledger::{FailoverRecord, Pause};
    use failover::coordination::{LockService, LockSession};
    use failover::engine::{Refusal, Settings, Stop};
    use failover::namenode::{CallOptions, HealthReport};
    use failover::settings::ControllerSettings;
    use failover::types::NameNodeId;
    use hadoop_common::overview::OngoingFailover;
    use tokio::sync::mpsc::Receiver;

    fields!(ControllerExit { code: u8, text: String });
    fields!(EventLoopParts {
        settings: Settings, lock: Arc<dyn LockService>, session: Arc<dyn LockSession>,
        session_timeout: Duration, longest_turn: Option<Duration>, namenodes: NameNodes,
        health: Receiver<HealthReport>, paused: Option<Pause>, session_tries: Option<u32>,
    });
    fields!(Timeline { record: FailoverRecord, fenced_by: Option<String> });
    signatures! {
        ControllerHandle::new(NameNodeId) -> (ControllerHandle, Mailbox);
        ControllerHandle::stop(&ControllerHandle, Stop) -> ();
        ControllerHandle::pause(&ControllerHandle, String) -> ();
        ControllerHandle::resume(&ControllerHandle, String) -> ();
        ControllerHandle::confirm_fenced(&ControllerHandle, NameNodeId, String).await
            -> Result<(), Refusal>;
        ControllerHandle::ongoing_failover(&ControllerHandle) -> Option<OngoingFailover>;
        EventLoop::new(EventLoopParts, Mailbox) -> EventLoop;
        NameNodes::new(Arc<ControllerSettings>, CallOptions) -> NameNodes;
    }

    async fn event_loop_run(this: EventLoop, turned: impl FnMut()) -> ControllerExit {
        EventLoop::run(this, turned).await
    }
}

mod daemon {
    use std::io;
    use std::net::SocketAddr;
    use std::sync::Arc;

    use failover::controller::ControllerHandle;
    use failover::coordination::{LockService, LockSession};
    use failover::daemon::{Daemon, Exit, stop_signal};
    use failover::settings::{ControllerSettings, StartFailure};
    use hadoop_ipc::kerberos::Service;

    variants!(Exit: Failed, Terminated, Interrupted, HungUp, Replaced);
    signatures! {
        Daemon::start(
            Arc<ControllerSettings>, Option<Service>, Arc<dyn LockService>, Arc<dyn LockSession>,
        ).await -> Result<Daemon, StartFailure>;
        Daemon::rpc_address(&Daemon) -> SocketAddr;
        Daemon::handle(&Daemon) -> &ControllerHandle;
        Exit::status(Exit) -> u8;
    }

    async fn daemon_serve(this: Daemon, stop: impl Future<Output = Exit>) -> Exit {
        Daemon::serve(this, stop).await
    }

    fn call_stop_signal() -> io::Result<impl Future<Output = Exit>> {
        stop_signal()
    }
}

mod logging {
    use failover::logging::install;
    use hadoop_common::logging::LogFormat;
    use tracing_subscriber::util::TryInitError;

    signatures! {
        install(LogFormat) -> Result<(), TryInitError>;
    }
}
