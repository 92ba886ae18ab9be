import java.io.File;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.util.concurrent.TimeUnit;

import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.ha.ActiveStandbyElector;
import org.apache.hadoop.ha.HAServiceTarget;
import org.apache.hadoop.ha.ZKFailoverController;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.qjournal.server.JournalNode;
import org.apache.hadoop.hdfs.tools.DFSZKFailoverController;
import org.apache.hadoop.ipc.Server;
import org.apache.hadoop.metrics2.lib.DefaultMetricsSystem;
import org.apache.hadoop.security.Groups;
import org.apache.hadoop.security.UserGroupInformation;
import org.apache.log4j.Level;
import org.apache.log4j.Logger;
import org.apache.zookeeper.server.ServerCnxnFactory;
import org.apache.zookeeper.server.ZooKeeperServer;

/**
 * Reports how Hadoop treats site files. The arguments are a directory and a port for ZooKeeper. Each
 * file in the directory is named QUESTION-N.xml. If Hadoop accepts the file, the answer is written
 * to QUESTION-N.accepted, and otherwise the exception is written to QUESTION-N.refused.
 */
public final class SettingsOracle {
  private static final String KEY = "key";

  public static void main(String[] args) throws Exception {
    Logger.getRootLogger().setLevel(Level.FATAL);
    DefaultMetricsSystem.setMiniClusterMode(true);
    System.setProperty("zookeeper.forceSync", "no");
    File[] files = new File(args[0]).listFiles((directory, name) -> name.endsWith(".xml"));
    File data = new File(args[0], "zookeeper");
    ServerCnxnFactory.createFactory(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[1])), 0)
        .startup(new ZooKeeperServer(data, data, ZooKeeperServer.DEFAULT_TICK_TIME));
    for (File file : files) {
      String verdict = "accepted";
      String answer;
      try {
        answer = answer(file.getName().split("-")[0], new Path(file.toURI()));
      } catch (Exception refusal) {
        verdict = "refused";
        answer = refusal + ": " + refusal.getCause();
      }
      Files.writeString(new File(file.getPath().replaceAll("xml$", verdict)).toPath(), answer);
    }
    Runtime.getRuntime().halt(0);
  }

  private static String answer(String question, Path file) throws Exception {
    boolean isDaemon = question.equals("journalnode") || question.equals("zkfc");
    Configuration conf = new HdfsConfiguration(isDaemon);
    conf.addResource(file);
    if (isDaemon) {
      // A new JVM would initialize these singletons from the site files.
      UserGroupInformation.setConfiguration(conf);
      new Groups(conf);
    }
    switch (question) {
      case "journalnode": startJournalNode(conf); return "";
      case "zkfc": startController(conf); return "";
      case "integer": return String.valueOf(conf.getLong(KEY, 0));
      case "size": return String.valueOf(conf.getLongBytes(KEY, 0));
      case "duration": return conf.getTimeDuration(KEY, 0, TimeUnit.MILLISECONDS) + "ms";
      case "boolean":
        boolean value = conf.getBoolean(KEY, true);
        return value == conf.getBoolean(KEY, false) ? String.valueOf(value) : "";
      case "mode": return Integer.toOctalString(new FsPermission(conf.get(KEY)).toShort());
      default: return conf.get(KEY, "");
    }
  }

  private static void startJournalNode(Configuration conf) throws Exception {
    JournalNode node = new JournalNode();
    node.setConf(conf);
    try {
      node.start();
    } finally {
      node.stop(0);
    }
  }

  /** Runs the steps of a controller's startup that read settings, without calling a NameNode. */
  private static void startController(Configuration conf) throws Exception {
    ZKFailoverController controller = DFSZKFailoverController.create(conf);
    HAServiceTarget target = controller.getLocalTarget();
    if (!target.isAutoFailoverEnabled()) {
      throw new IllegalArgumentException("automatic failover is disabled");
    }
    target.checkFencingConfigured();
    var monitor = Class.forName("org.apache.hadoop.ha.HealthMonitor")
        .getDeclaredConstructor(Configuration.class, HAServiceTarget.class);
    monitor.setAccessible(true);
    monitor.newInstance(conf, target);
    call(controller, "initRPC");
    Object rpc = field(ZKFailoverController.class, controller, "rpcServer");
    ((Server) field(rpc.getClass(), rpc, "server")).stop();
    call(controller, "initZK");
    Object elector = field(ZKFailoverController.class, controller, "elector");
    ((ActiveStandbyElector) elector).parentZNodeExists();
  }

  private static void call(ZKFailoverController controller, String name) throws Exception {
    Method method = ZKFailoverController.class.getDeclaredMethod(name);
    method.setAccessible(true);
    method.invoke(controller);
  }

  private static Object field(Class<?> type, Object owner, String name) throws Exception {
    Field field = type.getDeclaredField(name);
    field.setAccessible(true);
    return field.get(owner);
  }
}
