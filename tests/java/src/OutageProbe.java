import java.io.IOException;
import java.net.URI;
import java.security.PrivilegedExceptionAction;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;

import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.security.UserGroupInformation;

/**
 * Measures what clients feel during a fault. One connected client writes ten times a second. If
 * NameNodes are named, a new client also makes one write at each interval, and a reader at each of those
 * NameNodes looks for the latest acknowledged write.
 */
final class OutageProbe {
  private static final int WRITE_INTERVAL_MS = 100;
  private static final int READ_INTERVAL_MS = 250;
  /** More new clients would only wait as long as the first ones. */
  private static final int MAX_NEW_CLIENTS = 10;

  /** The waits of one kind of client. A wait lasts until a write succeeds, through all failures. */
  private static final class Waits {
    private final Map<String, Long> begunNanos = new ConcurrentHashMap<>();
    private long longestMs;
    private long longestEndedAtMs;

    synchronized void end(String name) {
      long tookMs = (System.nanoTime() - begunNanos.remove(name)) / 1_000_000;
      if (tookMs > longestMs) {
        longestMs = tookMs;
        longestEndedAtMs = System.currentTimeMillis();
      }
    }

    /** Returns the longest finished wait, the time of its end, and the longest unfinished wait. */
    synchronized String describe() {
      long now = System.nanoTime();
      long oldest = begunNanos.values().stream().min(Long::compare).orElse(now);
      // A write may have begun since `now`.
      return longestMs + " " + longestEndedAtMs + " " + Math.max(0, now - oldest) / 1_000_000;
    }
  }

  private interface Step {
    void run(int count) throws Exception;
  }

  private final Configuration conf;
  private final Path dir;
  private final Waits connected = new Waits();
  private final Waits fresh = new Waits();
  private final List<String> acked = new CopyOnWriteArrayList<>();
  private final AtomicInteger failed = new AtomicInteger();
  private final AtomicInteger stale = new AtomicInteger();
  private volatile boolean stopping;

  OutageProbe(Configuration conf, String dir, int newClientIntervalMs, String[] namenodes) throws Exception {
    this.conf = conf;
    this.dir = new Path(dir);
    FileSystem fs = open(FileSystem.getDefaultUri(conf), conf);
    fs.mkdirs(this.dir);
    repeat(WRITE_INTERVAL_MS, count -> write(fs, connected, "connected-" + count));
    if (namenodes.length > 0) {
      repeat(newClientIntervalMs, this::startNewClient);
    }
    Configuration direct = new Configuration(conf);
    direct.setInt("ipc.client.connect.max.retries", 0);
    direct.setInt("ipc.client.connect.max.retries.on.timeouts", 0);
    for (String namenode : namenodes) {
      FileSystem reader = open(URI.create(namenode), direct);
      repeat(READ_INTERVAL_MS, count -> read(reader));
    }
  }

  /** Opens a file system with connections of its own. Hadoop shares them for each user object. */
  private static FileSystem open(URI uri, Configuration conf) throws Exception {
    String user = UserGroupInformation.getLoginUser().getShortUserName();
    PrivilegedExceptionAction<FileSystem> open = () -> FileSystem.newInstance(uri, conf);
    return UserGroupInformation.createRemoteUser(user).doAs(open);
  }

  private void repeat(int intervalMs, Step step) {
    inBackground(unused -> {
      for (int count = 0; !stopping; count++) {
        step.run(count);
        Thread.sleep(intervalMs);
      }
    });
  }

  private static void inBackground(Step step) {
    Thread thread = new Thread(() -> {
      try {
        step.run(0);
      } catch (Exception unexpected) {
        unexpected.printStackTrace();
        Runtime.getRuntime().halt(1);
      }
    });
    thread.setDaemon(true);
    thread.start();
  }

  private void startNewClient(int count) {
    if (fresh.begunNanos.size() < MAX_NEW_CLIENTS) {
      inBackground(unused -> {
        try (FileSystem fs = open(FileSystem.getDefaultUri(conf), conf)) {
          write(fs, fresh, "new-" + count);
        }
      });
    }
  }

  private void write(FileSystem fs, Waits waits, String name) throws InterruptedException {
    waits.begunNanos.put(name, System.nanoTime());
    while (!stopping) {
      try {
        fs.mkdirs(new Path(dir, name));
        acked.add(name);
        waits.end(name);
        return;
      } catch (IOException refused) {
        failed.incrementAndGet();
        Thread.sleep(WRITE_INTERVAL_MS);
      }
    }
  }

  private void read(FileSystem namenode) {
    try {
      if (!acked.isEmpty() && !namenode.exists(new Path(dir, acked.get(acked.size() - 1)))) {
        stale.incrementAndGet();
      }
    } catch (IOException notServing) {
      // A standby and a stopped NameNode serve nothing, and therefore nothing stale.
    }
  }

  /** Returns the waits of both kinds of client, the failed writes and the stale reads. */
  String describe() {
    return connected.describe() + " " + fresh.describe() + " " + failed + " " + stale;
  }

  /** Stops all clients, and returns the number of acknowledged writes that HDFS lacks. */
  int stop() throws Exception {
    stopping = true;
    List<String> lost = new ArrayList<>(acked);
    Set<String> held = new HashSet<>();
    try (FileSystem fs = open(FileSystem.getDefaultUri(conf), conf)) {
      for (FileStatus status : fs.listStatus(dir)) {
        held.add(status.getPath().getName());
      }
    }
    lost.removeAll(held);
    return lost.size();
  }
}
