import java.io.File;
import java.util.Random;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.regex.Pattern;
import org.apache.hadoop.hdfs.HdfsConfiguration;

/**
 * A call queue for {@code ipc.PORT.callqueue.impl} that appears to be full for half of the calls
 * that JournalNodes make. With {@code ipc.PORT.backoff.enable}, the NameNode then responds with
 * "Server too busy". Hadoop's own tools do not retry, so the queue is full only while the file
 * {@code busy} exists in {@code hadoop.tmp.dir}.
 */
public class BusyCallQueue<E> extends LinkedBlockingQueue<E> {
  private static final Pattern REJECTED =
      Pattern.compile("getServiceStatus|getServerDefaults|setSafeMode|getEditsFromTxid|rollEdits");

  private final Random random = new Random(1);
  private final File marker = new File(new HdfsConfiguration().get("hadoop.tmp.dir"), "busy");

  public BusyCallQueue(int capacity) {
    super(capacity);
  }

  @Override
  public boolean offer(E call) {
    if (marker.exists() && REJECTED.matcher(call.toString()).find() && random.nextBoolean()) {
      System.err.println("BusyCallQueue rejected " + call);
      return false;
    }
    return super.offer(call);
  }
}
