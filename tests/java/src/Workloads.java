import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Options;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.hdfs.DistributedFileSystem;
import org.apache.hadoop.io.IOUtils;

/** Creates the files that a recovery has to bring back. All paths are below one directory. */
final class Workloads {
  private static final int THREADS = 16;
  private static final int FILES_PER_DIRECTORY = 200;

  private final DistributedFileSystem fs;
  private final String root;

  Workloads(FileSystem fs, String root) {
    this.fs = (DistributedFileSystem) fs;
    this.root = root;
  }

  /** Runs commands that are separated by semicolons. Returns the transactions of those with a "!". */
  String replay(String script) throws Exception {
    List<String> marked = new ArrayList<>();
    for (String command : script.split("; ")) {
      if (command.startsWith("!")) {
        marked.add(String.valueOf(fs.getClient().getNamenode().getCurrentEditLogTxid() + 1));
      }
      if (!run(command.replace("!", "").split(" "))) {
        throw new IllegalStateException(command + " has failed");
      }
    }
    return String.join(",", marked);
  }

  @SuppressWarnings("deprecation")
  private boolean run(String[] words) throws Exception {
    Path path = new Path(root + words[1]);
    switch (words[0]) {
      case "mkdir": return fs.mkdirs(path);
      case "rm": return fs.delete(path, true);
      case "mv": return fs.rename(path, new Path(root + words[2]));
      case "truncate": return fs.truncate(path, 0);
      case "replace": fs.rename(path, new Path(root + words[2]), Options.Rename.OVERWRITE); break;
      case "chmod": fs.setPermission(path, new FsPermission(words[2])); break;
      case "append": write(fs.append(path), words[2] + ","); break;
      case "reopen":
        // The file stays open.
        FSDataOutputStream open = fs.append(path);
        open.writeBytes(words[2] + ",");
        open.hsync();
        break;
      case "create":
        write(fs.create(path), words[2] + ",");
        fs.setPermission(path, new FsPermission("755"));
        break;
      case "snapshot":
        fs.allowSnapshot(path.getParent().getParent());
        fs.createSnapshot(path.getParent().getParent(), path.getName());
        break;
      case "unsnapshot": fs.deleteSnapshot(path.getParent().getParent(), path.getName()); break;
      default: return false;
    }
    return true;
  }

  /** Returns the entries below a directory as PATH:MODE:CONTENT, separated by spaces. */
  String describe(String directory) throws Exception {
    StringBuilder text = new StringBuilder();
    for (FileStatus entry : fs.listStatus(new Path(root + directory))) {
      String path = directory + "/" + entry.getPath().getName();
      ByteArrayOutputStream content = new ByteArrayOutputStream();
      if (entry.isFile()) {
        IOUtils.copyBytes(fs.open(entry.getPath()), content, 4096, true);
      }
      text.append(String.format("%s:%o:%s ", path, entry.getPermission().toShort(), content));
      text.append(entry.isDirectory() ? describe(path) : "");
    }
    return text.toString();
  }

  /** Writes files of 1,000 bytes into directories of equal size. */
  String writeSmallFiles(int count) throws Exception {
    List<Callable<Void>> writes = new ArrayList<>();
    for (int file = 0; file < count; file++) {
      Path path = new Path(root + "/day=" + file / FILES_PER_DIRECTORY + "/part-" + file);
      String content = String.format("%01000d", file);
      writes.add(() -> write(fs.create(path), content));
    }
    ExecutorService threads = Executors.newFixedThreadPool(THREADS);
    try {
      for (Future<Void> write : threads.invokeAll(writes)) {
        write.get();
      }
    } finally {
      threads.shutdown();
    }
    return "";
  }

  private static Void write(OutputStream file, String content) throws Exception {
    try (OutputStream stream = file) {
      stream.write(content.getBytes(StandardCharsets.UTF_8));
    }
    return null;
  }
}
