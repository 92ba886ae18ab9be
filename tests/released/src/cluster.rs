//! The items of `hadoop-cluster`, with the types of their parameters and fields.

mod root {
    use std::time::Duration;

    use hadoop_cluster::{JAVA_LASTS, is_unknown_method, reason};
    use hadoop_ipc::client::ClientError;

    constant!(JAVA_LASTS: Duration);
    signatures! {
        is_unknown_method(&ClientError) -> bool;
        reason(&ClientError) -> String;
    }
}

mod journal {
    use std::sync::{Arc, Mutex};
    use std::time::Duration;

    use hadoop_cluster::journal::{Caller, JournalBeans, JournalNodeClient, JournalReader};
    use hadoop_cluster::web::{Credentials, HttpClient};
    use hadoop_common::journal_nodes::SharedJournal;
    use hadoop_common::overview::{Archive, Hours, Journal, JournalReport, Sources};
    use hadoop_ipc::client::{Client, ClientError, Identity, Target};
    use hadoop_proto::hdfs::StorageInfoProto;
    use hadoop_proto::qjournal::{
        GetEditLogManifestResponseProto, GetJournalStateResponseProto, JournalIdProto,
    };
    use serde_json::Value;

    variants!(Caller: NameNode, JournalNode);
    signatures! {
        JournalBeans::in_page(&[u8], &str) -> Option<JournalBeans>;
        JournalBeans::number(&JournalBeans, &str) -> Option<u64>;
        JournalBeans::positive(&JournalBeans, &str) -> Option<u64>;
        JournalBeans::flag(&JournalBeans, &str) -> Option<bool>;
        JournalBeans::text(&JournalBeans, &str) -> Option<&str>;
        JournalBeans::sync_micros(&JournalBeans, u8) -> Option<u64>;
        JournalBeans::info(&JournalBeans) -> &Value;
        JournalNodeClient::new(Target, &str, Option<String>, (Caller, Identity), Duration)
            -> JournalNodeClient;
        JournalNodeClient::target(&JournalNodeClient) -> &Target;
        JournalNodeClient::is_formatted(&JournalNodeClient).await -> Result<bool, ClientError>;
        JournalNodeClient::state(&JournalNodeClient).await
            -> Result<GetJournalStateResponseProto, ClientError>;
        JournalNodeClient::report(&JournalNodeClient).await
            -> Result<Option<JournalReport>, ClientError>;
        JournalNodeClient::report_archive(&JournalNodeClient, &Archive).await
            -> Result<(), ClientError>;
        JournalNodeClient::manifest(&JournalNodeClient, u64, bool).await
            -> Result<GetEditLogManifestResponseProto, ClientError>;
        JournalNodeClient::storage_info(&JournalNodeClient).await
            -> Result<Option<StorageInfoProto>, ClientError>;
        JournalNodeClient::c_time(&JournalNodeClient).await -> Result<i64, ClientError>;
        JournalNodeClient::beans(&JournalNodeClient, &HttpClient, &str).await
            -> Result<JournalBeans, String>;
        JournalNodeClient::web_address(&JournalNodeClient, Option<&str>, u32) -> String;
        JournalReader::new(SharedJournal, &str, (Caller, Identity), &Credentials, Duration)
            -> JournalReader;
        JournalReader::read(&JournalReader, &Sources).await -> (Journal, Option<Hours>);
    }
}

mod namenode {
    use std::time::Duration;

    use hadoop_cluster::namenode::{NameNodeFigures, NameNodePages};
    use hadoop_cluster::web::{Credentials, HttpClient};
    use hadoop_common::overview::{NameNode, Sources};

    signatures! {
        NameNodeFigures::noted(Result<NameNodeFigures, String>, &str, bool, &Sources)
            -> NameNodeFigures;
        NameNodeFigures::shown(&NameNodeFigures, bool, Option<&NameNodeFigures>) -> NameNode;
        NameNodePages::new(Vec<String>, Duration, &Credentials) -> NameNodePages;
        NameNodePages::figures(&NameNodePages).await -> Result<NameNodeFigures, String>;
    }
}

mod web {
    use std::error::Error;
    use std::io;
    use std::sync::Arc;
    use std::time::Duration;

    use bytes::Bytes;
    use hadoop_cluster::web::{
        ClientLogin, ClientTls, ClientTlsOptions, Credentials, HttpClient, KerberosLogin, causes,
        root_cause,
    };
    use hadoop_common::conf::Configuration;
    use hadoop_common::security::{SecurityError, SystemHostNames};
    use hadoop_common::tls::{HostCheck, IdentitySource, TlsError, TrustSource};
    use hadoop_ipc::kerberos::Login;

    fields!(ClientTlsOptions {
        trust: Option<TrustSource>, identity: Option<IdentitySource>, host_check: HostCheck,
        reload_interval: Option<Duration>,
    });
    fields!(Credentials { tls: ClientTls, introduction: Option<Arc<dyn ClientLogin>> });
    signatures! {
        ClientTls::check(&ClientTls).await -> Result<(), TlsError>;
        Credentials::from_conf(&Configuration) -> Credentials;
        HttpClient::new(Duration, &Credentials) -> HttpClient;
        HttpClient::get(&HttpClient, _).await -> io::Result<_>;
        HttpClient::get_from(&HttpClient, _, u64).await -> io::Result<_>;
        HttpClient::page(&HttpClient, &str).await -> io::Result<Bytes>;
        KerberosLogin::new(Login, &str) -> KerberosLogin;
        KerberosLogin::from_conf(&Configuration, Login) -> Result<KerberosLogin, SecurityError>;
        causes(&dyn Error) -> String;
        root_cause(&dyn Error) -> &dyn Error;
    }
}
