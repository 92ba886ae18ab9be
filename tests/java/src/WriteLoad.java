import java.io.IOException;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;

/**
 * A client that writes continuously, and records each acknowledged operation with its time in a
 * file. A failed operation may or may not be in the edit log, so only acknowledged operations are
 * verified later.
 */
final class WriteLoad {
  /**
   * The pause between two operations. Without it, the load would take CPU time from the daemons
   * under test.
   */
  private static final int PAUSE_MS = 4;
  /**
   * The pause while the test is not polling the number of operations, for example while it waits
   * for a JVM to start. Tests wait for operations before they inject a fault, so faults occur at
   * the full rate.
   */
  private static final int UNWATCHED_PAUSE_MS = 50;
  private static final long WATCHED_FOR_NANOS = 1_000_000_000;

  private final FileSystem fs;
  private final String dir;
  private final PrintWriter ackedFile;
  private final List<String> acked = new ArrayList<>();
  private final Thread thread = new Thread(this::write, "write-load");
  private volatile boolean stopping;
  private volatile long watched = System.nanoTime();
  private volatile boolean isMeasured;
  private int failed;
  private String lastFailure = "";

  WriteLoad(FileSystem fs, String dir, String ackedFile) throws IOException {
    this.fs = fs;
    this.dir = dir;
    this.ackedFile = new PrintWriter(ackedFile);
    thread.setDaemon(true);
    thread.start();
  }

  synchronized int acked() {
    watched = System.nanoTime();
    return acked.size();
  }

  /** Keeps the load at its full rate, for measurements that read the file instead of polling. */
  void keepPace() {
    isMeasured = true;
  }

  String stop() throws InterruptedException {
    stopping = true;
    thread.join(120_000);
    ackedFile.close();
    return "acked=" + acked() + " failed=" + failed + " " + lastFailure;
  }

  /** Interrupts the client until it stops, because its results are no longer needed. */
  void abandon() throws InterruptedException {
    stopping = true;
    // Hadoop's client swallows some interrupts, and then retries for a minute.
    while (thread.isAlive()) {
      thread.interrupt();
      thread.join(100);
    }
  }

  private void write() {
    for (int i = 0; !stopping; i++) {
      String name = "op-" + i;
      try {
        Path path = new Path(dir, name);
        if (i % 4 == 0) {
          fs.create(path, true).close();
        } else if (!fs.mkdirs(path)) {
          throw new IOException("mkdirs said false");
        }
        acknowledge(name);
        Thread.sleep(isMeasured || System.nanoTime() - watched < WATCHED_FOR_NANOS ? PAUSE_MS : UNWATCHED_PAUSE_MS);
      } catch (IOException | InterruptedException unknown) {
        failed++;
        lastFailure = unknown.toString();
      }
    }
  }

  private synchronized void acknowledge(String name) {
    acked.add(name);
    ackedFile.println(name + " " + System.currentTimeMillis());
    ackedFile.flush();
  }

  /** Returns the acknowledged names that the given file system lacks, separated by spaces. */
  synchronized String missing(FileSystem at) throws IOException {
    Set<String> held = new HashSet<>();
    for (FileStatus status : at.listStatus(new Path(dir))) {
      held.add(status.getPath().getName());
    }
    List<String> lost = new ArrayList<>(acked);
    lost.removeAll(held);
    return String.join(" ", lost);
  }
}
