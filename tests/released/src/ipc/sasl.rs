//! The items of `kerberos` and `sasl` in `hadoop-ipc`.

mod kerberos {
    use std::path::{Path, PathBuf};
    use std::sync::Arc;
    use std::time::Duration;

    use bytes::Bytes;
    use hadoop_ipc::kerberos::{
        Acceptor, Initiated, KerberosCause, KerberosError, KerberosMechanism, KerberosOptions,
        Login, Mech, Service, StartedContext, Trouble, ticket_end_seconds,
    };
    use hadoop_ipc::sasl::{Auth, GssContext, QopMask, SaslError};

    fields!(KerberosOptions { principal: String, keytab: PathBuf, protections: QopMask });
    variants!(Mech: Krb5, Spnego);
    fields!(StartedContext { context: Arc<dyn GssContext>, token: Bytes, complete: bool });
    signatures! {
        Acceptor::new(&str, &Path, Mech) -> Result<Acceptor, KerberosError>;
        Acceptor::of_service(&str, &Path, Mech) -> Result<Acceptor, KerberosError>;
        Acceptor::accept(&Acceptor) -> Arc<dyn GssContext>;
        Acceptor::resume(&Acceptor, &[u8]) -> Result<Arc<dyn GssContext>, SaslError>;
        KerberosMechanism::new(&str, &Path, QopMask) -> Result<KerberosMechanism, KerberosError>;
        Login::from_keytab(&str, &Path) -> Result<Login, KerberosError>;
        Login::from_ticket_cache() -> Result<Login, KerberosError>;
        Login::principal(&Login) -> &str;
        Login::check(&Login) -> Result<(), KerberosError>;
        Login::lifetime(&Login) -> Option<Duration>;
        Login::reaches_kdc(&Login) -> bool;
        Login::initiate(&Login, &str, Mech) -> Result<StartedContext, KerberosError>;
        Service::log_in(KerberosOptions).await -> Result<Service, KerberosError>;
        Service::login(&Service) -> &Login;
        Service::auth(&Service) -> Auth;
        ticket_end_seconds(Option<&Login>).await -> f64;
    }
}

mod sasl {
    use std::sync::Arc;

    use bytes::Bytes;
    use hadoop_common::conf::Configuration;
    use hadoop_common::security::SecurityError;
    use hadoop_ipc::call::RpcException;
    use hadoop_ipc::frame::FrameError;
    use hadoop_ipc::sasl::{
        Auth, Established, ExportedContext, GssContext, GssMechanism, GssStep, GssWrapper,
        Mechanism, MechanismFactory, Offer, Qop, QopMask, SaslClient, SaslError, SaslProgress,
        SaslReply, SaslServer, SecurityLayerChoice, Step, UnknownProtection, Unwrapper, Wrapper,
        security_layer_offer,
    };
    use hadoop_proto::common::RpcSaslProto;
    use hadoop_proto::common::rpc_sasl_proto::SaslAuth;

    use crate::any;

    variants!(Auth: Simple, Sasl);
    fields!(Established {
        user: String, token: Option<Bytes>, qop: Qop, wrapper: Arc<dyn Wrapper>,
    });
    fields!(ExportedContext { token: Bytes, confidential: bool });
    fields!(GssStep { token: Option<Bytes>, complete: bool });
    fields!(Offer { method: String, mechanism: String, protocol: String, server_id: String });
    variants!(Qop: Auth, AuthInt, AuthConf);
    variants!(SaslError: Sasl, AccessControl);
    variants!(SaslProgress: Initiate, Respond, SwitchToSimple, Established);
    variants!(SaslReply: Continue, SwitchToSimple, Established);
    fields!(SecurityLayerChoice {
        qop: Qop, max_buffer_bytes: u32, authorization_id: Option<String>,
    });
    variants!(Step: Challenge, Complete);
    signatures! {
        Auth::Sasl(Arc<dyn MechanismFactory>) -> Auth;
        GssMechanism::new(Arc<dyn GssContext>, QopMask) -> GssMechanism;
        GssWrapper::new(Arc<dyn GssContext>, bool) -> GssWrapper;
        Offer::to_proto(&Offer) -> SaslAuth;
        Qop::wraps(Qop) -> bool;
        QopMask::from_configuration(&Configuration) -> Result<QopMask, SecurityError>;
        QopMask::parse(&str) -> Result<QopMask, UnknownProtection>;
        QopMask::bits(QopMask) -> u8;
        QopMask::chosen(QopMask, u8) -> Option<Qop>;
        QopMask::choose(QopMask, u8) -> Option<Qop>;
        SaslClient::new(QopMask) -> SaslClient;
        SaslClient::negotiate(&SaslClient) -> RpcSaslProto;
        SaslClient::process(&mut SaslClient, RpcSaslProto) -> Result<SaslProgress, SaslError>;
        SaslClient::initiate(&mut SaslClient, Arc<dyn GssContext>, Bytes) -> RpcSaslProto;
        SaslError::Sasl(String) -> SaslError;
        SaslError::AccessControl(String) -> SaslError;
        SaslError::gss_initiate_failed() -> SaslError;
        SaslError::exception(&SaslError) -> RpcException;
        SaslProgress::Initiate(Offer) -> SaslProgress;
        SaslProgress::Respond(RpcSaslProto) -> SaslProgress;
        SaslProgress::SwitchToSimple(Option<RpcSaslProto>) -> SaslProgress;
        SaslProgress::Established(Established) -> SaslProgress;
        SaslReply::Continue(RpcSaslProto) -> SaslReply;
        SaslReply::SwitchToSimple(RpcSaslProto) -> SaslReply;
        SaslReply::Established(RpcSaslProto, Established) -> SaslReply;
        SaslServer::new(Option<Arc<dyn MechanismFactory>>) -> SaslServer;
        SaslServer::process(&mut SaslServer, RpcSaslProto) -> Result<SaslReply, SaslError>;
        SecurityLayerChoice::of_client(&[u8], QopMask) -> Result<SecurityLayerChoice, SaslError>;
        SecurityLayerChoice::to_bytes(&SecurityLayerChoice) -> Vec<u8>;
        SecurityLayerChoice::parse(&[u8], QopMask) -> Result<SecurityLayerChoice, SaslError>;
        SecurityLayerChoice::check_authorization_id(&SecurityLayerChoice, &str)
            -> Result<(), SaslError>;
        Step::Challenge(Bytes) -> Step;
        Step::Complete(Established) -> Step;
        Unwrapper::new(Arc<dyn Wrapper>, usize) -> Unwrapper;
        Unwrapper::resume(Arc<dyn Wrapper>, usize, &[u8]) -> Unwrapper;
        Unwrapper::carry(&Unwrapper) -> Result<(ExportedContext, Vec<u8>), SaslError>;
        Unwrapper::unwrap(&mut Unwrapper, &[u8]) -> Result<(), SaslError>;
        Unwrapper::next_packet(&mut Unwrapper) -> Result<Option<Bytes>, FrameError>;
        security_layer_offer(QopMask) -> [u8; 4];
    }

    struct CustomGssContext;

    impl GssContext for CustomGssContext {
        fn step(&self, _: &[u8]) -> Result<GssStep, SaslError> {
            any()
        }

        fn peer(&self) -> Result<String, SaslError> {
            any()
        }

        fn wrap(&self, _: &[u8], _: bool) -> Result<Bytes, SaslError> {
            any()
        }

        fn unwrap(&self, _: &[u8]) -> Result<Bytes, SaslError> {
            any()
        }

        fn export(&self) -> Result<Bytes, SaslError> {
            any()
        }
    }

    struct CustomMechanism;

    impl Mechanism for CustomMechanism {
        fn step(&mut self, _: &[u8]) -> Result<Step, SaslError> {
            any()
        }
    }

    struct CustomMechanismFactory;

    impl MechanismFactory for CustomMechanismFactory {
        fn offer(&self) -> &Offer {
            any()
        }

        fn start(&self) -> Result<Box<dyn Mechanism>, SaslError> {
            any()
        }

        fn resume(&self, _: &ExportedContext) -> Result<Arc<dyn Wrapper>, SaslError> {
            any()
        }
    }

    fn sasl_error_sasl(message: impl Into<String>) -> SaslError {
        SaslError::sasl(message)
    }

    struct CustomWrapper;

    impl Wrapper for CustomWrapper {
        fn wrap(&self, _: &[u8]) -> Result<Bytes, SaslError> {
            any()
        }

        fn unwrap(&self, _: &[u8]) -> Result<Bytes, SaslError> {
            any()
        }

        fn export(&self) -> Result<ExportedContext, SaslError> {
            any()
        }
    }
}
