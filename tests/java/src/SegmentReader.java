import java.io.File;

import org.apache.hadoop.hdfs.server.namenode.EditLogFileInputStream;
import org.apache.hadoop.hdfs.server.namenode.FSEditLogOp;

/** Reads an edit log file with the same class as a NameNode. */
final class SegmentReader {
  /** The value of INVALID_TXID, which is declared in different classes in different releases. */
  static final long NONE = -12345;

  private SegmentReader() {}

  /**
   * Returns the first transaction ID, the last transaction ID and the number of transactions,
   * separated by spaces.
   */
  static String read(String file) throws Exception {
    long first = -1;
    long last = -1;
    long count = 0;
    try (EditLogFileInputStream in = new EditLogFileInputStream(new File(file), NONE, NONE, false)) {
      for (FSEditLogOp op = in.readOp(); op != null; op = in.readOp()) {
        first = first < 0 ? op.getTransactionId() : first;
        last = op.getTransactionId();
        count++;
      }
    }
    return first + " " + last + " " + count;
  }
}
