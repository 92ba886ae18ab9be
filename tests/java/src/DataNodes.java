import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.server.datanode.DataNode;
import org.apache.hadoop.metrics2.lib.DefaultMetricsSystem;

/** Runs several DataNodes on loopback in one JVM. Each argument is the directory of one DataNode. */
public final class DataNodes {
  public static void main(String[] directories) throws Exception {
    DefaultMetricsSystem.setMiniClusterMode(true);
    for (String directory : directories) {
      Configuration conf = new HdfsConfiguration();
      conf.set("dfs.datanode.data.dir", directory);
      conf.set("dfs.datanode.hostname", "localhost");
      for (String key : new String[] {"address", "ipc.address", "http.address"}) {
        conf.set("dfs.datanode." + key, "127.0.0.1:0");
      }
      DataNode.createDataNode(new String[0], conf);
    }
    Thread.currentThread().join();
  }
}
