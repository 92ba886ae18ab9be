import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;

import org.apache.hadoop.fs.FileAlreadyExistsException;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;

/**
 * Clients that write continuously and record the outcome of every operation as "kind shift/name
 * from_ms to_ms answer [why]". Each operation uses its own path. A shift is a phase of the test,
 * and has its own directory.
 *
 * The answer is "ok", "unknown" or "before". "before" means that the operation was rejected because
 * it had already taken effect. A client that retries after a failover must never get this result.
 */
final class RecordedLoad {
  private final FileSystem fs;
  private final Path dir;
  private final PrintWriter history;
  private final List<Thread> threads = new ArrayList<>();
  private volatile boolean stopping;
  private volatile int shift = 1;
  private int acknowledged;

  RecordedLoad(FileSystem fs, String dir, String historyFile, int clients) throws IOException {
    this.fs = fs;
    this.dir = new Path(dir);
    this.history = new PrintWriter(historyFile);
    for (int client = 0; client < clients; client++) {
      String prefix = "/t" + client + "-";
      Thread thread = new Thread(() -> write(prefix), "recorded-load-" + client);
      thread.setDaemon(true);
      threads.add(thread);
      thread.start();
    }
  }

  synchronized int acknowledged() {
    return acknowledged;
  }

  /** Starts the next shift. Operations that are in flight still use the old directory. */
  void nextShift() {
    shift++;
  }

  void stop() throws InterruptedException {
    stopping = true;
    for (Thread thread : threads) {
      thread.join(120_000);
    }
  }

  /**
   * Interrupts the clients without waiting for them, because their results are no longer needed.
   */
  void abandon() {
    stopping = true;
    threads.forEach(Thread::interrupt);
  }

  private void write(String prefix) {
    for (int i = 0; !stopping; i++) {
      String name = shift + prefix + String.format("%07d", i);
      String kind = new String[] {"mkdir", "create", "rename"}[i % 3];
      long from = System.currentTimeMillis();
      String answer;
      try {
        answer = attempt(kind, new Path(dir, name)) ? "ok" : "before";
      } catch (FileAlreadyExistsException done) {
        answer = "before " + done;
      } catch (IOException | RuntimeException unknown) {
        answer = "unknown " + unknown;
      }
      record(kind + " " + name + " " + from + " " + System.currentTimeMillis() + " " + answer);
    }
  }

  private boolean attempt(String kind, Path path) throws IOException {
    switch (kind) {
      case "mkdir": return fs.mkdirs(path);
      case "create": fs.create(path, false).close(); return true;
      default:
        Path from = path.suffix(".from");
        if (!fs.mkdirs(from)) {
          throw new FileNotFoundException("mkdirs said false");
        }
        return fs.rename(from, path);
    }
  }

  private synchronized void record(String line) {
    String oneLine = line.split("[\r\n]", 2)[0];
    history.println(oneLine);
    history.flush();
    if (oneLine.contains(" ok")) {
      acknowledged++;
    }
  }
}
