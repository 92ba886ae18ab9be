import java.util.HashMap;
import java.util.Map;

import org.apache.hadoop.conf.Configuration;

/**
 * The driver commands that use the classes with which a NameNode writes its journal. They are
 * separate from Driver because these classes differ in Hadoop 2.
 */
final class JournalTools implements Driver.Tools {
  private final Map<String, BenchWriters> groups = new HashMap<>();

  @Override
  public String run(Configuration conf, String command, String[] args) throws Exception {
    switch (command) {
      case "qjm-recover": return QuorumClient.recover(conf, args);
      case "qjm-write": return QuorumClient.write(conf, args);
      // The benchmarks do not use `conf`, which closes idle connections immediately. A NameNode
      // keeps its connections open.
      case "bench-channels": groups.put(args[0], new BenchWriters(args)); return "";
      case "bench-all-windows": return groups.get(args[0]).window(args);
      case "old-writer": return OldWriter.tryEverything(conf, args);
      default: throw new IllegalArgumentException("no such command: " + command);
    }
  }
}
