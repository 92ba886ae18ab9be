//! Responses of a NameNode that only scripted scenarios need.

use std::future::pending;
use std::sync::Mutex;
use std::time::Duration;

use bytes::Bytes;
use hadoop_ipc::call::class_name;
use hadoop_ipc::server::{CallError, RpcException};
use hadoop_proto::Message;
use hadoop_proto::common::{GetServiceStatusResponseProto, HaServiceStateProto};

const SLOW_RESPONSE_DELAY: Duration = Duration::from_secs(3);

/// How the NameNode responds to calls.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::ha) enum Behaviour {
    /// Healthy; every transition succeeds.
    #[default]
    Normal,
    /// `monitorHealth` reports the NameNode as unhealthy.
    Unhealthy,
    /// The NameNode is still starting.
    Starting,
    /// Transitions to active fail.
    FailsPromotion,
    /// Transitions to standby fail.
    FailsDemotion,
    /// Transitions to standby never finish.
    HangsInDemotion,
    /// Each response takes more than half of the graceful fencing timeout.
    Slow,
    /// The NameNode never responds.
    Hung,
    /// The NameNode reports that it is an observer.
    Observer,
    /// The NameNode reports the cluster ID `CID-2`.
    InAnotherCluster,
    /// The NameNode reports this release.
    Release(&'static str),
}

#[derive(Default)]
pub(in crate::ha) struct Script {
    pub(in crate::ha) behaviour: Mutex<Behaviour>,
    /// The transitions that were requested, including those that failed or changed nothing.
    pub(in crate::ha) transitions: Mutex<Vec<String>>,
}

impl Script {
    /// Returns the scripted response to a call, or `None` if the NameNode responds as usual.
    pub(super) async fn intercept(&self, method: &str) -> Option<Result<Bytes, CallError>> {
        if let ("versionRequest", Behaviour::Release(release)) =
            (method, *self.behaviour.lock().unwrap())
        {
            let mut response = super::namenode::version();
            response.info.software_version = release.to_owned();
            return Some(Ok(response.encode_to_vec().into()));
        }
        if method.starts_with("transition") {
            self.transitions.lock().unwrap().push(method.to_owned());
        }
        let throw = |class, text: &str| Some(Err(RpcException::new(class, text).into()));
        let behaviour = *self.behaviour.lock().unwrap();
        match (behaviour, method) {
            (Behaviour::Hung, _) | (Behaviour::HangsInDemotion, "transitionToStandby") => {
                pending().await
            }
            (Behaviour::Slow, _) => {
                tokio::time::sleep(SLOW_RESPONSE_DELAY).await;
                None
            }
            (Behaviour::Starting, _) => throw(class_name::RETRIABLE, "NameNode still not started"),
            (Behaviour::Unhealthy, "monitorHealth") => {
                throw(class_name::HEALTH_CHECK_FAILED, "no disk")
            }
            (Behaviour::FailsPromotion, "transitionToActive") => {
                throw(class_name::SERVICE_FAILED, "no quorum")
            }
            (Behaviour::FailsDemotion, "transitionToStandby") => {
                throw(class_name::SERVICE_FAILED, "busy")
            }
            (Behaviour::Observer, "getServiceStatus") => {
                let status = GetServiceStatusResponseProto {
                    state: HaServiceStateProto::Observer as i32,
                    ready_to_become_active: Some(true),
                    not_ready_reason: None,
                };
                Some(Ok(status.encode_to_vec().into()))
            }
            (Behaviour::InAnotherCluster, "versionRequest") => {
                let mut version = super::namenode::version();
                version.info.storage_info.cluster_id = "CID-2".to_owned();
                Some(Ok(version.encode_to_vec().into()))
            }
            _ => None,
        }
    }
}
