import java.net.InetSocketAddress;

import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hdfs.qjournal.client.IPCLoggerChannel;
import org.apache.hadoop.hdfs.server.common.HdfsServerConstants;
import org.apache.hadoop.hdfs.server.protocol.NamespaceInfo;

/** Measures the latency of batches that Hadoop's own client class writes to one JournalNode. */
final class BenchWriter {
  private static final long FIRST_TXID = 1;
  private static final long EPOCH = 1;
  private static final int BODY_BYTES = 83;

  private final IPCLoggerChannel channel;
  private long nextTxid = FIRST_TXID;

  /**
   * Formats a journal and starts a segment.
   * Arguments: name, host, port, namespace ID, cluster ID.
   */
  BenchWriter(Configuration conf, String journal, String[] args) throws Exception {
    NamespaceInfo namespace = new NamespaceInfo(Integer.parseInt(args[3]), args[4], "", 0L);
    InetSocketAddress address = new InetSocketAddress(args[1], Integer.parseInt(args[2]));
    channel = new IPCLoggerChannel(conf, namespace, journal, address);
    channel.format(namespace, true).get();
    channel.newEpoch(EPOCH).get();
    channel.setEpoch(EPOCH);
    channel.startLogSegment(FIRST_TXID, HdfsServerConstants.NAMENODE_LAYOUT_VERSION).get();
  }

  /**
   * Writes batches, and returns the latency of each in nanoseconds.
   * Arguments: name, number of batches, bytes per batch.
   */
  long[] times(String[] args) throws Exception {
    long[] nanos = new long[Integer.parseInt(args[1])];
    int operations = Math.max(1, Integer.parseInt(args[2]) / (Operations.FRAME_BYTES + BODY_BYTES));
    for (int i = 0; i < nanos.length; i++) {
      byte[] records = Operations.frames(nextTxid, operations, BODY_BYTES);
      long begun = System.nanoTime();
      channel.sendEdits(FIRST_TXID, nextTxid, operations, records).get();
      nanos[i] = System.nanoTime() - begun;
      nextTxid += operations;
    }
    return nanos;
  }
}
