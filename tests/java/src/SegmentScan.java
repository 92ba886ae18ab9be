import java.io.File;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.Arrays;

import org.apache.hadoop.hdfs.server.namenode.EditLogFileInputStream;

/** Scans edit log files with the same method as Hadoop's JournalNode. */
final class SegmentScan {
  private SegmentScan() {}

  /**
   * Returns one line for each file in the directory, sorted by name. A line has the file name,
   * followed by "corrupt", "refused", "empty" or the last transaction ID.
   */
  static String folder(String folder) throws Exception {
    File[] files = new File(folder).listFiles();
    Arrays.sort(files);
    StringBuilder lines = new StringBuilder();
    for (File file : files) {
      lines.append(file.getName()).append(' ').append(verdict(file)).append('\n');
    }
    return lines.toString();
  }

  private static String verdict(File file) throws Exception {
    Method scan = EditLogFileInputStream.class
        .getDeclaredMethod("scanEditLog", File.class, long.class, boolean.class);
    scan.setAccessible(true);
    Object found;
    try {
      found = scan.invoke(null, file, Long.MAX_VALUE, false);
    } catch (InvocationTargetException thrown) {
      if (thrown.getCause() instanceof IOException) {
        return "refused";
      }
      throw thrown;
    }
    if ((Boolean) ask(found, "hasCorruptHeader")) {
      return "corrupt";
    }
    long last = (Long) ask(found, "getEndTxId");
    return last == SegmentReader.NONE ? "empty" : String.valueOf(last);
  }

  private static Object ask(Object found, String question) throws Exception {
    Method method = found.getClass().getDeclaredMethod(question);
    method.setAccessible(true);
    return method.invoke(found);
  }
}
