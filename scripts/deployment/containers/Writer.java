import java.io.File;
import java.util.HashSet;
import java.util.Set;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hdfs.HdfsConfiguration;

/**
 * Creates numbered directories until the file /tmp/stop exists, and then verifies that they all exist. The client uses
 * Hadoop's default retries, and exits as soon as a write fails.
 */
public class Writer {
  public static void main(String[] arguments) throws Exception {
    FileSystem hdfs = FileSystem.get(new HdfsConfiguration());
    int count = 0;
    long slowestMillis = 0;
    while (!new File("/tmp/stop").exists()) {
      long start = System.nanoTime();
      if (!hdfs.mkdirs(new Path("/writes/" + count))) {
        throw new AssertionError("write " + count + " failed");
      }
      slowestMillis = Math.max(slowestMillis, (System.nanoTime() - start) / 1_000_000);
      System.out.println("acknowledged " + ++count);
      Thread.sleep(100);
    }
    Set<String> names = new HashSet<>();
    for (FileStatus status : hdfs.listStatus(new Path("/writes"))) {
      names.add(status.getPath().getName());
    }
    for (int write = 0; write < count; write++) {
      if (!names.contains(Integer.toString(write))) {
        throw new AssertionError("write " + write + " was acknowledged, but is lost");
      }
    }
    System.out.println("verified " + count + " writes; the slowest took " + slowestMillis + " ms");
  }
}
