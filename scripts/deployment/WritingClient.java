import java.io.File;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;

import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hdfs.HdfsConfiguration;

/**
 * Keeps creating empty files in every nameservice with Hadoop's default retry policy, and exits at
 * the first failed or lost write. The arguments are a control directory and the nameservices.
 *
 * <p>If the file "request" appears in the control directory, the client writes once more, verifies
 * all its writes, writes the file "report", and deletes the request.
 */
public final class WritingClient {
  private static final long WRITE_INTERVAL_MILLIS = 100;

  public static void main(String[] args) {
    try {
      List<FileSystem> fileSystems = new ArrayList<>();
      for (int i = 1; i < args.length; i++) {
        fileSystems.add(FileSystem.get(URI.create("hdfs://" + args[i]), new HdfsConfiguration()));
      }
      writeForever(new File(args[0]), fileSystems);
    } catch (Throwable error) {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
  }

  private static void writeForever(File control, List<FileSystem> fileSystems) throws Exception {
    Path directory = new Path("/client-" + System.currentTimeMillis());
    File request = new File(control, "request");
    long slowestNanos = 0;
    for (long written = 1; ; written++) {
      boolean isRequested = request.exists();
      for (FileSystem fileSystem : fileSystems) {
        long start = System.nanoTime();
        fileSystem.create(new Path(directory, Long.toString(written)), false).close();
        slowestNanos = Math.max(slowestNanos, System.nanoTime() - start);
      }
      if (isRequested) {
        for (FileSystem fileSystem : fileSystems) {
          long found = fileSystem.getContentSummary(directory).getFileCount();
          if (found != written) {
            throw new IOException(fileSystem.getUri() + " has " + found + " of " + written + " files");
          }
        }
        Files.writeString(new File(control, "report").toPath(), String.format(
            "%d writes, none failed, none lost; the slowest since the last check took %d ms%n",
            written * fileSystems.size(), slowestNanos / 1_000_000));
        Files.delete(request.toPath());
        slowestNanos = 0;
      }
      Thread.sleep(WRITE_INTERVAL_MILLIS);
    }
  }
}
