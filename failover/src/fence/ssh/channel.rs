//! The operations of an open login. A simulation replaces the login here.

use std::fmt::Debug;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;

use super::connection::Connection;
use super::control_master::Remarks;
use super::kill::Kill;
use super::probe::Probe;
use super::{SshMethod, bare_host};
use crate::fence::{FenceTarget, Outcome};
use crate::simulation::{self, SimulatedLogin};

/// An open login on the target's host. [`super::Login`] describes the operations.
pub(super) trait Channel: Debug + Send + Sync {
    fn is_open(&mut self) -> bool;

    fn ping(&self) -> BoxFuture<'_, ()>;

    fn shows_free_port<'a>(&'a self, target: &'a FenceTarget, port: u16) -> BoxFuture<'a, bool>;

    fn kill<'a>(
        self: Box<Self>,
        target: &'a FenceTarget,
        port: u16,
        user: &'a str,
    ) -> BoxFuture<'a, Outcome>;
}

pub(super) async fn open(
    method: SshMethod<'_>,
    target: &FenceTarget,
    remarks: Remarks,
) -> Result<Box<dyn Channel>, String> {
    Ok(match simulation::host() {
        None => Box::new(method.connect(target, remarks).await?),
        Some(host) => {
            Box::new(host.log_in(bare_host(target), method.options.connect_timeout).await?)
        }
    })
}

impl Channel for Connection {
    fn is_open(&mut self) -> bool {
        Connection::is_open(self)
    }

    fn ping(&self) -> BoxFuture<'_, ()> {
        Connection::ping(self).map(drop).boxed()
    }

    fn shows_free_port<'a>(&'a self, target: &'a FenceTarget, port: u16) -> BoxFuture<'a, bool> {
        Box::pin(async move {
            self.has_forced_command() == Some(false)
                && Probe::of(target, port).is_free_by_ss(self).await
        })
    }

    fn kill<'a>(
        self: Box<Self>,
        target: &'a FenceTarget,
        port: u16,
        user: &'a str,
    ) -> BoxFuture<'a, Outcome> {
        Box::pin(async move {
            Kill { connection: &self, probe: &Probe::of(target, port), user }.run().await
        })
    }
}

impl Channel for Box<dyn SimulatedLogin> {
    fn is_open(&mut self) -> bool {
        SimulatedLogin::is_open(&**self)
    }

    fn ping(&self) -> BoxFuture<'_, ()> {
        SimulatedLogin::ping(&**self)
    }

    fn shows_free_port<'a>(&'a self, _: &'a FenceTarget, port: u16) -> BoxFuture<'a, bool> {
        SimulatedLogin::shows_free_port(&**self, port)
    }

    fn kill<'a>(
        self: Box<Self>,
        _: &'a FenceTarget,
        port: u16,
        _: &'a str,
    ) -> BoxFuture<'a, Outcome> {
        let killing = SimulatedLogin::kill(*self, port);
        killing.map(|killed| killed.map_or_else(Outcome::NotFenced, Outcome::Fenced)).boxed()
    }
}
