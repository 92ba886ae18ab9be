import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.security.PrivilegedExceptionAction;
import java.util.ArrayList;
import java.util.List;

import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hdfs.DFSClient;
import org.apache.hadoop.hdfs.protocol.DatanodeID;
import org.apache.hadoop.hdfs.security.token.block.ExportedBlockKeys;
import org.apache.hadoop.hdfs.server.namenode.FSEditLog;
import org.apache.hadoop.hdfs.server.namenode.NameNode;
import org.apache.hadoop.hdfs.server.protocol.DatanodeRegistration;
import org.apache.hadoop.security.UserGroupInformation;
import org.apache.hadoop.util.ServicePlugin;
import org.apache.hadoop.util.VersionInfo;

/**
 * Causes the troubles of a production NameNode. Name it in dfs.namenode.plugins. A test controls it through these files
 * in /var/hadoop:
 *
 * bad-edit: the NameNode logs an edit that no NameNode can replay, and then deletes the file.
 * datanodes: the NameNode registers as many DataNodes as the file says, and then deletes the file.
 * fill-heap: the old generation stays nearly full while the file exists.
 * collect-garbage: the JVM runs one long full collection after another while the file exists.
 * flood: the user "flooder" keeps the RPC queue of a slow NameNode full while the file exists.
 */
public final class TroublePlugin implements ServicePlugin {
  /** Hadoop's default queue holds 1,000 calls. */
  private static final int CLIENTS = 950;

  private interface Trouble {
    void cause(Path trigger) throws Exception;
  }

  private static final class Link {
    final Link next;

    Link(Link next) {
      this.next = next;
    }
  }

  /** Keeps the objects that fill the heap alive. */
  private static volatile Object ballast;

  @Override
  public void start(Object service) {
    NameNode namenode = (NameNode) service;
    on("bad-edit", trigger -> logBadEdit(namenode, trigger));
    on("datanodes", trigger -> registerDataNodes(namenode, trigger));
    on("fill-heap", TroublePlugin::fillHeap);
    on("collect-garbage", TroublePlugin::collectGarbage);
    on("flood", trigger -> flood(namenode, trigger));
  }

  private static void logBadEdit(NameNode namenode, Path trigger) throws Exception {
    Method logSetOwner = FSEditLog.class.getDeclaredMethod("logSetOwner", String.class, String.class, String.class);
    logSetOwner.setAccessible(true);
    FSEditLog log = namenode.getFSImage().getEditLog();
    logSetOwner.invoke(log, "/no/such/file", null, "group");
    log.logSync();
    Files.delete(trigger);
  }

  private static void registerDataNodes(NameNode namenode, Path trigger) throws Exception {
    int count = Integer.parseInt(new String(Files.readAllBytes(trigger), StandardCharsets.UTF_8).trim());
    for (int number = 0; number < count; number++) {
      DatanodeID id = new DatanodeID("127.0.0.1", "localhost", "simulated-" + number, 10_000 + number, 1, 2, 3);
      DatanodeRegistration registration =
          new DatanodeRegistration(id, namenode.getFSImage().getStorage(), new ExportedBlockKeys(), VersionInfo.getVersion());
      namenode.getNamesystem().writeLock();
      try {
        namenode.getNamesystem().getBlockManager().getDatanodeManager().registerDatanode(registration);
      } finally {
        namenode.getNamesystem().writeUnlock();
      }
    }
    Files.delete(trigger);
  }

  /** The serial collector gives two thirds of the heap to the old generation. */
  private static void fillHeap(Path trigger) throws Exception {
    Runtime runtime = Runtime.getRuntime();
    List<byte[]> arrays = new ArrayList<>();
    ballast = arrays;
    System.gc();
    long missing = runtime.maxMemory() * 68 / 100 - (runtime.totalMemory() - runtime.freeMemory());
    for (; missing > 0; missing -= 1 << 16) {
      arrays.add(new byte[1 << 16]);
    }
    System.gc();
    while (Files.exists(trigger)) {
      Thread.sleep(100);
    }
    arrays.clear();
    System.gc();
  }

  /** A collector can follow a chain only one object at a time. */
  private static void collectGarbage(Path trigger) {
    Link chain = null;
    for (long bytes = 0; bytes < Runtime.getRuntime().maxMemory() / 3; bytes += 16) {
      chain = new Link(chain);
    }
    ballast = chain;
    chain = null;
    while (Files.exists(trigger)) {
      System.gc();
    }
    ballast = null;
  }

  private static void flood(NameNode namenode, Path trigger) throws Exception {
    DFSClient client = UserGroupInformation.createRemoteUser("flooder").doAs(
        (PrivilegedExceptionAction<DFSClient>) () -> new DFSClient(namenode.getNameNodeAddress(), new Configuration()));
    for (int number = 0; number < CLIENTS; number++) {
      inBackground(trigger, it -> {
        while (Files.exists(it)) {
          client.getFileInfo("/");
        }
      });
    }
    // The lock is fair, so each handler serves one call between two turns of this writer.
    while (Files.exists(trigger)) {
      namenode.getNamesystem().writeLock();
      Thread.sleep(20);
      namenode.getNamesystem().writeUnlock();
    }
  }

  private static void on(String file, Trouble trouble) {
    inBackground(Paths.get("/var/hadoop", file), trigger -> {
      while (true) {
        Thread.sleep(200);
        if (Files.exists(trigger)) {
          trouble.cause(trigger);
        }
      }
    });
  }

  private static void inBackground(Path trigger, Trouble task) {
    Thread thread = new Thread(() -> {
      try {
        task.cause(trigger);
      } catch (Exception failure) {
        throw new IllegalStateException(failure);
      }
    }, "trouble-plugin");
    thread.setDaemon(true);
    thread.start();
  }

  @Override
  public void stop() {}

  @Override
  public void close() {}
}
