import java.io.PrintStream;

import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.hdfs.DFSInotifyEventInputStream;
import org.apache.hadoop.hdfs.DistributedFileSystem;
import org.apache.hadoop.hdfs.inotify.Event;
import org.apache.hadoop.hdfs.inotify.EventBatch;

/** Writes the events that inotify has after a transaction, each as "txid type path". */
final class InotifyEvents {
  static String list(FileSystem fs, long after, String file) throws Exception {
    DFSInotifyEventInputStream stream = ((DistributedFileSystem) fs).getInotifyEventStream(after);
    try (PrintStream out = new PrintStream(file, "UTF-8")) {
      for (EventBatch batch = stream.poll(); batch != null; batch = stream.poll()) {
        for (Event event : batch.getEvents()) {
          String getter = event instanceof Event.RenameEvent ? "getSrcPath" : "getPath";
          Object path = event.getClass().getMethod(getter).invoke(event);
          out.println(batch.getTxid() + " " + event.getEventType() + " " + path);
        }
      }
    }
    return "";
  }
}
