//! The names that programs written against earlier releases import from `hadoop-ipc`,
//! including the names that are now aliases.

mod call {
    use hadoop_ipc::call::{
        CallError, CallId, Failure, HeaderError, RequestHeader, Response, ResponseTo, RpcException,
        decode_request,
    };
}

mod call_class_name {
    use hadoop_ipc::call::class_name::{
        ACCESS_CONTROL, ASSERTION, AUTHORIZATION, CLASS_NOT_FOUND, CONNECT, FILE_NOT_FOUND,
        HEALTH_CHECK_FAILED, ILLEGAL_ARGUMENT, ILLEGAL_STATE, INVALID_PROTOCOL_BUFFER, IO,
        IPC_EXCEPTION, RETRIABLE, RPC_NO_SUCH_METHOD, RPC_NO_SUCH_PROTOCOL, RPC_SERVER_EXCEPTION,
        RPC_VERSION_MISMATCH, RUNTIME, SASL, SERVICE_FAILED, SOCKET_TIMEOUT, STANDBY,
    };
}

mod client {
    use hadoop_ipc::client::{
        Client, ClientError, ClientOptions, Closed, Disconnected, HowClosed, Identity,
        RemoteException, SecureClient, Target,
    };
}

mod conf {
    use hadoop_ipc::conf::{
        ConfError, Configuration, Environment, GenericOptions, HostPort, HostPortError,
        MAX_FILE_BYTES, MAX_INCLUDE_DEPTH, MAX_INCLUDES, MAX_SUBSTITUTIONS, Property,
        ProviderProblem, QuorumJournalUri, QuorumJournalUriError, TimeUnit, Warning, java_trim,
        trimmed_strings,
    };

    methods!(
        Configuration:
        add_file, add_resource, bind_address, boolean, boolean_or, conf_dir, duration,
        duration_in, duration_or, empty, environment, float, int, int_or, is_final, long,
        long_bytes, long_bytes_or, long_or, optional_address, origin, password, properties,
        raw, required, set, set_conf_dir, socket_address, string, strings, trimmed, warnings
    );
    methods!(
        Environment:
        empty, of_process, property, variable, with_property, with_variable
    );
    methods!(GenericOptions: load);
    methods!(HostPort: is_wildcard, parse);
    methods!(QuorumJournalUri: parse);
    methods!(TimeUnit: convert, nanos);
}

mod conf_nameservices {
    use hadoop_ipc::conf::nameservices::{
        NAMENODE_RPC_PORT, NameNodeAddress, SharedEditsError, effective_key, internal_nameservices,
        namenode_ids, namenode_rpc_addresses, nameservices, shared_edits_dir, shared_journal,
        suffixed_key,
    };

    variants!(SharedEditsError: Conf, Differing, Uri);
}

mod frame {
    use hadoop_ipc::frame::{
        AuthProtocol, FIRST_RESERVE_BYTES, FrameDecoder, FrameError, INBOX_BYTES, PREAMBLE_BYTES,
        Preamble, RPC_VERSION, delimited_len, http_refusal, old_version_refusal, put_delimited,
        split_delimited,
    };
}

mod kerberos {
    use hadoop_ipc::kerberos::{
        Acceptor, Initiated, KerberosError, KerberosMechanism, KerberosOptions, Login, Mech,
        Service, Trouble,
    };

    methods!(KerberosError: may_pass);
}

mod keystore {
    use hadoop_ipc::keystore::{Identity, KeyStore, KeyStoreError, Passwords, Secret};

    methods!(KeyStore: read, read_pem_pair, trusted);
    methods!(Passwords: one);
    methods!(Secret: open);
}

mod logging {
    use hadoop_ipc::logging::{LogFormat, OneLine};

    methods!(LogFormat: of_process);
}

mod net {
    use hadoop_ipc::net::{
        OwnedReadHalf, OwnedWriteHalf, Passed, SendFile, TcpListener, TcpStream, adopt,
        adopt_listener, connect, leave, listen, prepare,
    };

    methods!(TcpListener: accept, local_addr);
    methods!(TcpStream: into_split, peer_addr, set_nodelay);
}

mod prometheus {
    use hadoop_ipc::prometheus::{Exposition, Labels};

    methods!(Exposition: add, text);
}

mod sasl {
    use hadoop_ipc::sasl::{
        Established, GssContext, GssMechanism, GssStep, Mechanism, MechanismFactory, Offer, Qop,
        QopMask, SaslClient, SaslError, SaslProgress, SaslReply, SaslServer, SecurityLayerChoice,
        Step, UnknownProtection, Unwrapper, Wrapper, security_layer_offer,
    };
}

mod security {
    use hadoop_ipc::security::{
        AccessControlList, AuthToLocal, Authentication, CachedGroups, GroupMapping, HostNames,
        KerberosName, MachineList, Mechanism, NameError, NoGroups, PrincipalPattern, SecurityError,
        ServerPrincipal, ServiceAuthorization, SystemGroups, SystemHostNames, default_realm,
    };

    methods!(AccessControlList: admits, parse);
    methods!(AuthToLocal: from_configuration, new, short_name);
    methods!(Authentication: from_configuration, is_secure, label);
    methods!(CachedGroups: from_configuration);
    methods!(KerberosName: parse);
    methods!(MachineList: includes, parse);
    methods!(PrincipalPattern: at_address, has_host_variable, new, on_host);
    methods!(ServerPrincipal: check, from_configuration);
    methods!(ServiceAuthorization: authorize, from_configuration, is_enabled);
    methods!(SystemHostNames: new);
}

mod server {
    use hadoop_ipc::server::{
        Action, Auth, Authorize, Call, CallError, Caller, Carried, CarriedCaller, CloseReason,
        Connection, ConnectionSettings, HaltError, IdleRules, IncomingCall, MetricsSnapshot,
        Passage, PassedConnection, Protocol, ProtocolDescriptor, Router, RpcException, RpcMetrics,
        Server, ServerOptions, ServiceLevel, decode_request,
    };

    methods!(Passage: halt, leave, resume);
    methods!(RpcMetrics: snapshot);
}

mod server_metrics {
    use hadoop_ipc::server::metrics::{
        CallTimes, DetailedRate, MetricsSnapshot, Rate, RateMap, RateSnapshot, RpcMetrics,
    };
}

mod supervisor {
    use hadoop_ipc::supervisor::{Supervisor, Watchdog};

    methods!(Supervisor: main_process, of_process, ready, stopping);
    methods!(Watchdog: longest_turn, of_process, turned);
}

mod tools {
    use hadoop_ipc::tools::ToolExit;

    methods!(ToolExit: of, status);
}

/// A further field would forbid this.
fn make_address() -> impl Sized {
    hadoop_ipc::conf::QuorumJournalUri { journal_nodes: Vec::new(), journal_id: String::new() }
}
