import java.io.File;
import java.io.FileOutputStream;
import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.file.Files;

import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.hdfs.DFSClient;
import org.apache.hadoop.hdfs.server.namenode.EditLogFileOutputStream;
import org.apache.hadoop.hdfs.server.namenode.FSEditLog;
import org.apache.hadoop.hdfs.server.namenode.JournalSet;
import org.apache.hadoop.hdfs.server.namenode.NameNode;
import org.apache.hadoop.util.ServicePlugin;

/**
 * Makes a NameNode stall while it keeps passing health checks. Name it in dfs.namenode.plugins. A test controls it
 * through files in the parent of the NameNode's name directory:
 *
 * hold-lock: the namespace lock is held while the file exists. The plugin writes "held" into the file.
 * hang-disk: writes to the local edit log block while the file exists, and one operation waits for them.
 * overload: ten clients compete with a writer for the namespace lock. The file contains the response time, in seconds,
 * of a NameNode with one RPC handler.
 */
public final class StallPlugin implements ServicePlugin {
  private static final int CLIENTS = 10;

  private interface Task {
    void run() throws Exception;
  }

  @Override
  public void start(Object service) {
    NameNode namenode = (NameNode) service;
    File root = namenode.getFSImage().getStorage().getStorageDir(0).getRoot().getParentFile();
    File holdLock = new File(root, "hold-lock");
    File hangDisk = new File(root, "hang-disk");
    inBackground(() -> {
      while (true) {
        awaitExistence(holdLock, true);
        namenode.getNamesystem().writeLock();
        Files.write(holdLock.toPath(), "held".getBytes("UTF-8"));
        awaitExistence(holdLock, false);
        namenode.getNamesystem().writeUnlock();
      }
    });
    inBackground(() -> {
      awaitExistence(hangDisk, true);
      // The operation reaches the JournalNodes before it blocks.
      blockLocalEdits(namenode, hangDisk);
      mkdir(namenode, "/first");
    });
    inBackground(() -> overload(namenode, new File(root, "overload")));
  }

  private static void overload(NameNode namenode, File trigger) throws Exception {
    awaitExistence(trigger, true);
    DFSClient client = new DFSClient(namenode.getNameNodeAddress(), new Configuration());
    for (int i = 0; i < CLIENTS; i++) {
      inBackground(() -> {
        while (trigger.exists()) {
          client.getFileInfo("/");
        }
      });
    }
    // The lock is fair, so the handler serves one client between two turns of the writer.
    while (trigger.exists()) {
      long seconds = Long.parseLong("0" + new String(Files.readAllBytes(trigger.toPath()), "UTF-8"));
      namenode.getNamesystem().writeLock();
      for (int turn = 0; turn < 10; turn++) {
        Thread.sleep(seconds * 1000 / CLIENTS);
        namenode.getNamesystem().writeUnlock();
        namenode.getNamesystem().writeLock();
      }
      namenode.getNamesystem().writeUnlock();
    }
  }

  private static void blockLocalEdits(NameNode namenode, File trigger) throws Exception {
    Object journalSet = field(FSEditLog.class, "journalSet").get(namenode.getFSImage().getEditLog());
    for (Object journal : (Iterable<?>) field(JournalSet.class, "journals").get(journalSet)) {
      Object stream = field(journal.getClass(), "stream").get(journal);
      if (stream instanceof EditLogFileOutputStream) {
        Field file = field(EditLogFileOutputStream.class, "fp");
        FileOutputStream real = (FileOutputStream) file.get(stream);
        file.set(stream, new FileOutputStream(real.getFD()) {
          @Override
          public void write(byte[] bytes, int offset, int length) throws IOException {
            awaitExistence(trigger, false);
            real.write(bytes, offset, length);
          }
        });
      }
    }
  }

  private static void mkdir(NameNode namenode, String path) throws IOException {
    namenode.getRpcServer().mkdirs(path, FsPermission.getDefault(), true);
  }

  private static Field field(Class<?> owner, String name) throws NoSuchFieldException {
    Field field = owner.getDeclaredField(name);
    field.setAccessible(true);
    return field;
  }

  private static void awaitExistence(File file, boolean exists) {
    while (file.exists() != exists) {
      java.util.concurrent.locks.LockSupport.parkNanos(100_000_000L);
    }
  }

  private static void inBackground(Task task) {
    Thread thread = new Thread(() -> {
      try {
        task.run();
      } catch (Exception failure) {
        throw new IllegalStateException(failure);
      }
    }, "stall-plugin");
    thread.setDaemon(true);
    thread.start();
  }

  @Override
  public void stop() {}

  @Override
  public void close() {}
}
