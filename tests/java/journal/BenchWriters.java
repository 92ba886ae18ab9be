import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

import org.apache.hadoop.fs.CommonConfigurationKeysPublic;
import org.apache.hadoop.hdfs.HdfsConfiguration;

/**
 * Runs many writers against one JournalNode concurrently. Like a NameNode, each writer has its own
 * journal and its own connection.
 */
final class BenchWriters {
  private static final String MAX_IDLE_TIME = CommonConfigurationKeysPublic.IPC_CLIENT_CONNECTION_MAXIDLETIME_KEY;

  private final List<BenchWriter> writers = new ArrayList<>();
  private final ExecutorService threads;

  /** Arguments: name, host, port, namespace ID, cluster ID, number of writers. */
  BenchWriters(String[] args) throws Exception {
    int count = Integer.parseInt(args[5]);
    int idleMillis = new HdfsConfiguration().getInt(MAX_IDLE_TIME, 0);
    for (int index = 0; index < count; index++) {
      // Hadoop shares one connection among all writers with the same settings, so each writer gets
      // a different idle time.
      HdfsConfiguration own = new HdfsConfiguration();
      own.setInt(MAX_IDLE_TIME, idleMillis + index);
      writers.add(new BenchWriter(own, "journal-" + index, args));
    }
    threads = Executors.newFixedThreadPool(count);
  }

  /**
   * Writes batches. Returns the 99th percentile latency in µs, and the total batches per
   * second of all writers.
   * Arguments: name, number of batches per writer, bytes per batch.
   */
  String window(String[] args) throws Exception {
    List<Future<long[]>> running = new ArrayList<>();
    long begun = System.nanoTime();
    for (BenchWriter writer : writers) {
      running.add(threads.submit(() -> writer.times(args)));
    }
    long[] nanos = running.stream().flatMapToLong(times -> Arrays.stream(ended(times))).sorted().toArray();
    double rate = 1e9 * nanos.length / (System.nanoTime() - begun);
    double p99Micros = nanos[(int) Math.ceil(0.99 * nanos.length) - 1] / 1e3;
    return String.format(Locale.ROOT, "%.1f %.1f", p99Micros, rate);
  }

  private static long[] ended(Future<long[]> times) {
    try {
      return times.get();
    } catch (InterruptedException | ExecutionException failed) {
      throw new IllegalStateException(failed);
    }
  }
}
