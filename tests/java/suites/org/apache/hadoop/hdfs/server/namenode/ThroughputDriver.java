package org.apache.hadoop.hdfs.server.namenode;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.util.ToolRunner;

/**
 * Runs Hadoop's NNThroughputBenchmark repeatedly in one JVM, so that the client's code is compiled
 * only once. This class is in Hadoop's package because the benchmark's operations are not public.
 *
 * Each line of the standard input is "URI mkdirs|create THREADS OPERATIONS". Each response is
 * "OK" followed by the operations per second.
 */
public final class ThroughputDriver {
  /** The benchmark's default block size is below the minimum that a NameNode accepts. */
  private static final String BLOCK_BYTES = "134217728";
  private static final long POLL_INTERVAL_NANOS = 2_000_000;

  /**
   * The list of the benchmark's threads. The benchmark polls this list in a busy loop until the
   * threads finish. Without the pause, that loop would take a whole core from the servers.
   */
  private static final class PausingList<T> extends ArrayList<T> {
    @Override
    public Iterator<T> iterator() {
      LockSupport.parkNanos(POLL_INTERVAL_NANOS);
      return super.iterator();
    }
  }

  public static void main(String[] args) throws Exception {
    BufferedReader commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    System.out.println("OK ready");
    for (String line = commands.readLine(); line != null; line = commands.readLine()) {
      String[] words = line.split(" ");
      System.out.println("OK " + measure(words[0], words[1], words[2], words[3]));
    }
    Runtime.getRuntime().halt(0);
  }

  private static double measure(String uri, String operation, String threads, String count) throws Exception {
    NNThroughputBenchmark benchmark = new NNThroughputBenchmark(new HdfsConfiguration());
    // This connects the benchmark to the NameNode, and deletes the files of the previous run.
    ToolRunner.run(benchmark, new String[] {"-fs", uri, "-op", "clean"});
    List<String> options = new ArrayList<>(List.of("-op", operation, "-threads", threads));
    NNThroughputBenchmark.OperationStatsBase run;
    if (operation.equals("mkdirs")) {
      options.addAll(List.of("-dirs", count));
      run = benchmark.new MkdirsStats(options) {
        @Override
        void generateInputs(int[] operationsPerThread) throws IOException {
          super.generateInputs(operationsPerThread);
          daemons = new PausingList<>();
        }
      };
    } else {
      options.addAll(List.of("-files", count, "-blockSize", BLOCK_BYTES));
      run = benchmark.new CreateFileStats(options) {
        @Override
        void generateInputs(int[] operationsPerThread) throws IOException {
          super.generateInputs(operationsPerThread);
          daemons = new PausingList<>();
        }
      };
    }
    run.benchmark();
    return run.getOpsPerSecond();
  }
}
