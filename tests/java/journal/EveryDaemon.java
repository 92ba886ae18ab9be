import java.io.File;
import java.net.URI;

import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.qjournal.server.JournalNode;
import org.apache.hadoop.hdfs.server.namenode.NameNode;
import org.apache.hadoop.metrics2.lib.DefaultMetricsSystem;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.server.ServerCnxnFactory;
import org.apache.zookeeper.server.ZooKeeperServer;

/**
 * Starts a JournalNode, a NameNode and a ZooKeeper server in this JVM, so that their classes end up
 * in the class data sharing archive that later JVMs load. The argument is a directory for the
 * daemons' files.
 */
public final class EveryDaemon {
  private static final String ANY_PORT = "127.0.0.1:0";

  public static void main(String[] args) throws Exception {
    File folder = new File(args[0]).getAbsoluteFile();
    DefaultMetricsSystem.setMiniClusterMode(true);
    Configuration conf = new HdfsConfiguration();
    conf.set("dfs.journalnode.edits.dir", new File(folder, "journal").getPath());
    conf.set("dfs.journalnode.rpc-address", ANY_PORT);
    conf.set("dfs.journalnode.http-address", ANY_PORT);
    JournalNode journalNode = new JournalNode();
    journalNode.setConf(conf);
    journalNode.start();

    int port = journalNode.getBoundIpcAddress().getPort();
    conf.set("fs.defaultFS", "hdfs://" + ANY_PORT);
    conf.set("dfs.namenode.http-address", ANY_PORT);
    conf.set("dfs.namenode.name.dir", new File(folder, "name").toURI().toString());
    conf.set("dfs.namenode.edits.dir", "qjournal://127.0.0.1:" + port + "/j");
    NameNode.format(conf);
    NameNode nameNode = new NameNode(conf);
    URI address = URI.create("hdfs://" + nameNode.getNameNodeAddressHostPortString());
    FileSystem.newInstance(address, conf).mkdirs(new Path("/directory"));

    File data = new File(folder, "zookeeper");
    ServerCnxnFactory clients = ServerCnxnFactory.createFactory(0, 1);
    clients.startup(new ZooKeeperServer(data, data, ZooKeeperServer.DEFAULT_TICK_TIME));
    ZooKeeper client = new ZooKeeper("127.0.0.1:" + clients.getLocalPort(), 10_000, event -> { });
    client.exists("/", false);
    System.exit(0);
  }
}
