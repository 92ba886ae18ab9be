import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.Arrays;
import java.util.Locale;

import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.hdfs.qjournal.client.IPCLoggerChannel;
import org.apache.hadoop.hdfs.qjournal.client.QuorumJournalManager;
import org.apache.hadoop.hdfs.server.common.HdfsServerConstants;
import org.apache.hadoop.hdfs.server.namenode.EditLogOutputStream;
import org.apache.hadoop.hdfs.server.protocol.NamespaceInfo;

/**
 * Measures the latency of batches that Hadoop's own client classes write to one JournalNode or to a
 * quorum.
 */
final class BenchWriter {
  private static final int LAYOUT_VERSION = HdfsServerConstants.NAMENODE_LAYOUT_VERSION;
  private static final long FIRST_TXID = 1;
  private static final long EPOCH = 1;

  private final Target target;
  private long nextTxid = FIRST_TXID;

  /** The destination of the batches. Only write() is timed. */
  private interface Target {
    int operationBytes();

    void prepare(long firstTxid, int operations) throws IOException;

    void write() throws Exception;
  }

  private BenchWriter(Target target) {
    this.target = target;
  }

  /**
   * Formats a journal on one JournalNode and starts a segment.
   * Arguments: name, host, port, namespace ID, cluster ID.
   */
  static BenchWriter channel(Configuration conf, String journal, String[] args) throws Exception {
    NamespaceInfo namespace = namespace(args[3], args[4]);
    InetSocketAddress address = new InetSocketAddress(args[1], Integer.parseInt(args[2]));
    IPCLoggerChannel channel = new IPCLoggerChannel(conf, namespace, journal, address);
    channel.format(namespace, true).get();
    channel.newEpoch(EPOCH).get();
    channel.setEpoch(EPOCH);
    channel.startLogSegment(FIRST_TXID, LAYOUT_VERSION).get();
    return new BenchWriter(new ChannelTarget(channel));
  }

  /**
   * Formats a journal on a quorum of JournalNodes and starts a segment.
   * Arguments: name, qjournal URI, namespace ID, cluster ID.
   */
  static BenchWriter quorum(Configuration conf, String[] args) throws Exception {
    NamespaceInfo namespace = namespace(args[2], args[3]);
    URI address = URI.create(args[1]);
    QuorumJournalManager journal = new QuorumJournalManager(conf, address, namespace, null);
    journal.format(namespace, true);
    journal.recoverUnfinalizedSegments();
    return new BenchWriter(new QuorumTarget(journal.startLogSegment(FIRST_TXID, LAYOUT_VERSION)));
  }

  /**
   * Writes batches. Returns the median and 99th percentile latency in µs, and the batches per
   * second.
   * Arguments: name, number of batches, bytes per batch.
   */
  String window(String[] args) throws Exception {
    long[] nanos = times(args);
    Arrays.sort(nanos);
    double rate = 1e9 * nanos.length / Arrays.stream(nanos).sum();
    return String.format(Locale.ROOT, "%.1f %.1f %.1f",
        quantileMicros(nanos, 0.50), quantileMicros(nanos, 0.99), rate);
  }

  /**
   * Writes batches, and returns the latency of each in nanoseconds. Takes the same arguments as
   * window().
   */
  long[] times(String[] args) throws Exception {
    long[] nanos = new long[Integer.parseInt(args[1])];
    int operations = Math.max(1, Integer.parseInt(args[2]) / target.operationBytes());
    for (int i = 0; i < nanos.length; i++) {
      target.prepare(nextTxid, operations);
      nextTxid += operations;
      long begun = System.nanoTime();
      target.write();
      nanos[i] = System.nanoTime() - begun;
    }
    return nanos;
  }

  static double quantileMicros(long[] sortedNanos, double part) {
    int rank = (int) Math.ceil(part * sortedNanos.length);
    return sortedNanos[Math.max(rank, 1) - 1] / 1e3;
  }

  private static NamespaceInfo namespace(String namespaceId, String clusterId) {
    return new NamespaceInfo(Integer.parseInt(namespaceId), clusterId, "", 0L);
  }

  private static final class ChannelTarget implements Target {
    private static final int BODY_BYTES = 83;

    private final IPCLoggerChannel channel;
    private long first;
    private int count;
    private byte[] records;

    ChannelTarget(IPCLoggerChannel channel) {
      this.channel = channel;
    }

    @Override
    public int operationBytes() {
      return Operations.FRAME_BYTES + BODY_BYTES;
    }

    @Override
    public void prepare(long firstTxid, int operations) {
      first = firstTxid;
      count = operations;
      records = Operations.frames(firstTxid, operations, BODY_BYTES);
    }

    @Override
    public void write() throws Exception {
      channel.sendEdits(FIRST_TXID, first, count, records).get();
    }
  }

  /**
   * Writes operations without a body. The stream accepts only FSEditLogOp objects, and operations
   * with a body can be constructed only inside Hadoop's package.
   */
  private static final class QuorumTarget implements Target {
    private final EditLogOutputStream stream;

    QuorumTarget(EditLogOutputStream stream) {
      this.stream = stream;
    }

    @Override
    public int operationBytes() {
      return Operations.FRAME_BYTES;
    }

    @Override
    public void prepare(long firstTxid, int operations) throws IOException {
      for (long txid = firstTxid; txid < firstTxid + operations; txid++) {
        stream.write(Operations.object(txid));
      }
      stream.setReadyToFlush();
    }

    @Override
    public void write() throws Exception {
      stream.flush();
    }
  }
}
