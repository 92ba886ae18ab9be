//! `zkfc-rs status` beside stand-ins for large or slow NameNodes.

use std::future::pending;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use anyhow::{Result, ensure};
use bytes::Bytes;
use hadoop_ipc::server::{Call, CallError, Protocol, ProtocolDescriptor, Server, ServerOptions};
use serde_json::{Value, json};
use system_tests::process::PortLease;
use test_support::namenode::FakeNameNode;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use crate::fixture::block_on;
use crate::zkfc::Zkfc;

/// A client RPC service that replies to every call after 3 s.
struct SlowService;

impl Protocol for SlowService {
    fn descriptor(&self) -> &ProtocolDescriptor {
        &ProtocolDescriptor {
            name: "org.apache.hadoop.hdfs.protocol.ClientProtocol",
            version: 1,
            pb_class: "org.apache.hadoop.hdfs.protocolPB.ClientNamenodeProtocolPB",
            method_hashes: &[],
        }
    }

    fn call(
        self: Arc<Self>,
        _: Call,
    ) -> Pin<Box<dyn Future<Output = Result<Bytes, CallError>> + Send>> {
        Box::pin(async {
            tokio::time::sleep(Duration::from_secs(3)).await;
            Ok(Bytes::new())
        })
    }
}

/// Configures the tool for two NameNodes. All other servers are at the port `closed`.
fn tool(namenodes: &[FakeNameNode; 2], closed: &PortLease) -> Result<Zkfc> {
    let mut tool = Zkfc::tool(closed.address(), &[])?;
    tool.set("dfs.ha.zkfc.port", closed.address().port())?;
    for (id, namenode) in ["nn1", "nn2"].into_iter().zip(namenodes) {
        tool.set(&format!("dfs.namenode.rpc-address.nsd1907.{id}"), namenode.address)?;
        tool.set(&format!("dfs.namenode.servicerpc-address.nsd1907.{id}"), namenode.address)?;
        tool.set(&format!("dfs.namenode.http-address.nsd1907.{id}"), closed.address())?;
    }
    // Without an ensemble, no poll waits for ZooKeeper.
    tool.set("ha.zookeeper.quorum", "")?;
    Ok(tool)
}

#[test]
fn two_slow_replies_do_not_add_up_to_a_stall() -> Result<()> {
    block_on(async {
        let namenodes = [FakeNameNode::active().await, FakeNameNode::standby().await];
        let closed = PortLease::take()?;
        let mut tool = tool(&namenodes, &closed)?;
        let address = std::net::SocketAddr::from(([127, 0, 0, 1], 0));
        let server =
            Server::bind(address, ServerOptions::default(), vec![Arc::new(SlowService)]).await?;
        tool.set("dfs.namenode.rpc-address.nsd1907.nn1", server.local_addr())?;
        tokio::spawn(server.serve(pending()));
        let text = tool.stdout(1, &["status"]).await?;
        ensure!(text.contains("nn1 is active; see below"), "{text}");
        Ok(())
    })
}

/// Responds to one HTTP request, and counts the requests for the list of DataNodes.
async fn serve_page(stream: TcpStream, datanodes: usize, listings: Arc<AtomicUsize>) -> Result<()> {
    let mut stream = BufReader::new(stream);
    let mut request = String::new();
    while stream.read_line(&mut request).await? > "\r\n".len() {}
    let mut page = json!({"properties": []});
    if request.contains("LiveNodes") {
        listings.fetch_add(1, Relaxed);
        let node = json!({"adminState": "In Service", "lastContact": 1});
        let nodes: Value = (0..datanodes).map(|at| (format!("dn{at}"), node.clone())).collect();
        page = json!({"beans": [{"LiveNodes": nodes.to_string()}]});
    }
    let length = page.to_string().len();
    let response =
        format!("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n{page}");
    Ok(stream.write_all(response.as_bytes()).await?)
}

#[test]
fn differing_lists_of_datanodes_are_fetched_twice() -> Result<()> {
    block_on(async {
        let namenodes = [FakeNameNode::active().await, FakeNameNode::standby().await];
        let closed = PortLease::take()?;
        let mut tool = tool(&namenodes, &closed)?;
        let counters: [Arc<AtomicUsize>; 2] = Default::default();
        for ((id, datanodes), listings) in
            [("nn1", 50), ("nn2", 48)].into_iter().zip(counters.clone())
        {
            let listener = TcpListener::bind("127.0.0.1:0").await?;
            tool.set(&format!("dfs.namenode.http-address.nsd1907.{id}"), listener.local_addr()?)?;
            tokio::spawn(async move {
                while let Ok((stream, _)) = listener.accept().await {
                    tokio::spawn(serve_page(stream, datanodes, Arc::clone(&listings)));
                }
            });
        }
        let text = tool.stdout(1, &["status"]).await?;
        ensure!(text.contains("nn2 does not use 2 of nn1's 50 DataNodes"), "{text}");
        let listings = counters.map(|counter| counter.load(Relaxed));
        ensure!(listings == [2, 2], "the lists were fetched {listings:?} times");
        Ok(())
    })
}
