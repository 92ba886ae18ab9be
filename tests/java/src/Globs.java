import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Paths;

import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.RawLocalFileSystem;

/** Expands glob patterns in a local directory, with the code that `hdfs dfs` uses. */
final class Globs {
  private Globs() {}

  /**
   * Returns one line for each pattern in the file. The line is "invalid", or "matches" followed by
   * the matching paths below the root, separated by spaces.
   */
  static String expand(String root, String file) throws IOException {
    StringBuilder lines = new StringBuilder();
    try (FileSystem local = new RawLocalFileSystem()) {
      local.initialize(URI.create("file:///"), new Configuration());
      for (String pattern : Files.readAllLines(Paths.get(file))) {
        lines.append(matches(local, root, pattern)).append('\n');
      }
    }
    return lines.toString();
  }

  private static String matches(FileSystem local, String root, String pattern) {
    FileStatus[] found;
    try {
      found = local.globStatus(new Path(root + pattern));
    } catch (IOException | RuntimeException invalid) {
      return "invalid";
    }
    StringBuilder line = new StringBuilder("matches");
    for (FileStatus status : found == null ? new FileStatus[0] : found) {
      line.append(' ').append(status.getPath().toUri().getPath().substring(root.length()));
      line.append('/');
    }
    return line.toString();
  }
}
