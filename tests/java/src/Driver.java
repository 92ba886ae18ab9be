import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.FileNotFoundException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.security.PrivilegedExceptionAction;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;

import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.CommonConfigurationKeys;
import org.apache.hadoop.fs.CommonConfigurationKeysPublic;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.FsShell;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.tools.DFSAdmin;
import org.apache.hadoop.hdfs.tools.DFSHAAdmin;
import org.apache.hadoop.hdfs.tools.offlineEditsViewer.OfflineEditsViewer;
import org.apache.hadoop.security.UserGroupInformation;
import org.apache.hadoop.util.Tool;
import org.apache.hadoop.util.ToolRunner;

/**
 * Runs Hadoop's client and admin tools in one long-lived JVM, because starting a JVM for every
 * dfsadmin call would take longer than the rest of the test. Each command is one line. Each
 * response is one line too, "OK text" or "ERR exception", with line feeds escaped as \n.
 *
 * By default, commands are read from standard input and use the site files on the class path. With
 * the argument "sessions", the driver prints a port number as its first response, and reads
 * commands from TCP connections instead. The first line of each connection names a directory of
 * site files.
 */
public final class Driver {
  private static final String[] SITE_FILES = {"core-site.xml", "hdfs-site.xml"};

  private final String siteFolder;
  private final Configuration conf;
  private final Map<String, FileSystem> fileSystems = new HashMap<>();
  private final Map<String, WriteLoad> loads = new HashMap<>();
  private final Map<String, RecordedLoad> histories = new HashMap<>();
  private OutageProbe outageProbe;
  private Tools journalTools;

  /** Additional commands that are implemented in another class. */
  interface Tools {
    String run(Configuration conf, String command, String[] args) throws Exception;
  }

  private Driver(String siteFolder) {
    this.siteFolder = siteFolder;
    conf = settings();
    // Do not keep idle connections. After a server restart, the first call on an old connection
    // would fail, and the admin tools do not retry.
    conf.setInt(CommonConfigurationKeysPublic.IPC_CLIENT_CONNECTION_MAXIDLETIME_KEY, 0);
  }

  private Configuration settings() {
    Configuration settings = new HdfsConfiguration();
    if (siteFolder != null) {
      for (String file : SITE_FILES) {
        settings.addResource(new Path(siteFolder, file));
      }
    }
    return settings;
  }

  public static void main(String[] args) throws Exception {
    InputStream commands = System.in;
    PrintStream answers = new PrintStream(System.out, true, "UTF-8");
    // Initialize logging before the standard streams are replaced, so that it keeps the original
    // stream.
    new HdfsConfiguration();
    ToolStreams.install();
    if (args.length > 0) {
      listen(answers);
    }
    new Driver(null).serve(lines(commands), answers);
    // Client threads of a stopped NameNode must not keep this JVM alive.
    Runtime.getRuntime().halt(0);
  }

  private static void listen(PrintStream answers) throws Exception {
    ServerSocket sessions = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    answers.println("OK " + sessions.getLocalPort());
    while (true) {
      Socket session = sessions.accept();
      new Thread(() -> serve(session), "session").start();
    }
  }

  /**
   * Serves one session. Each session has its own UserGroupInformation, because Hadoop keeps
   * separate file systems, connections and leases for each such object.
   */
  private static void serve(Socket session) {
    try (Socket socket = session) {
      socket.setTcpNoDelay(true);
      String name = UserGroupInformation.getLoginUser().getShortUserName();
      UserGroupInformation user = UserGroupInformation.createRemoteUser(name);
      user.doAs((PrivilegedExceptionAction<Void>) () -> {
        BufferedReader commands = lines(socket.getInputStream());
        new Driver(commands.readLine()).serve(commands, new PrintStream(socket.getOutputStream(), true, "UTF-8"));
        return null;
      });
      FileSystem.closeAllForUGI(user);
    } catch (Exception lost) {
      lost.printStackTrace();
    }
  }

  private static BufferedReader lines(InputStream in) {
    return new BufferedReader(new InputStreamReader(in, StandardCharsets.UTF_8));
  }

  /** Executes commands until the input ends, then stops any load that is still running. */
  private void serve(BufferedReader commands, PrintStream answers) throws Exception {
    try {
      answers.println("OK ready");
      for (String line = commands.readLine(); line != null; line = commands.readLine()) {
        answers.println(escape(answer(line.trim().split(" "))));
      }
    } finally {
      histories.values().forEach(RecordedLoad::abandon);
      for (WriteLoad load : loads.values()) {
        load.abandon();
      }
    }
  }

  private String answer(String[] words) {
    try {
      String[] rest = Arrays.copyOfRange(words, 1, words.length);
      return "OK " + run(words[0], rest);
    } catch (Throwable refused) {
      return "ERR " + refused;
    }
  }

  private String run(String command, String[] args) throws Exception {
    switch (command) {
      case "dfsadmin": return tool(new DFSAdmin(ownCopy()), args);
      case "dfs": return tool(new FsShell(ownCopy()), args);
      case "haadmin": return haadmin(args);
      case "mkdirs": return String.valueOf(at(args[0]).mkdirs(new Path(args[1])));
      case "create": at(args[0]).create(new Path(args[1]), true).close(); return "";
      case "exists": return String.valueOf(at(args[0]).exists(new Path(args[1])));
      case "count": return String.valueOf(at(args[0]).listStatus(new Path(args[1])).length);
      case "load-start": return startLoad(args[0], args[1], args[2], args[3]);
      case "load-acked": return String.valueOf(loads.get(args[0]).acked());
      case "load-keep-pace": loads.get(args[0]).keepPace(); return "";
      case "load-stop": return loads.get(args[0]).stop();
      case "load-missing": return loads.get(args[0]).missing(at(args[1]));
      case "outage-start":
        outageProbe = new OutageProbe(
            settings(), args[0], Integer.parseInt(args[1]), Arrays.copyOfRange(args, 2, args.length));
        return "";
      case "outage-state": return outageProbe.describe();
      case "outage-stop": return String.valueOf(outageProbe.stop());
      case "history-start": return startHistory(args);
      case "history-acknowledged": return String.valueOf(histories.get(args[0]).acknowledged());
      case "history-shift": histories.get(args[0]).nextShift(); return "";
      case "history-stop": histories.get(args[0]).stop(); return "";
      case "list": return list(args);
      case "tree-build": return new RandomTree(at(args[0]))
          .build(args[1], Long.parseLong(args[2]), Integer.parseInt(args[3]), args.length > 4 ? args[4] : null);
      case "tree-change": return new RandomTree(at(args[0])).change(args[1], Long.parseLong(args[2]));
      case "tree-describe": return new RandomTree(at(args[0])).describe(args[1], conf);
      case "replay": return new Workloads(at(args[0]), args[1])
          .replay(String.join(" ", Arrays.copyOfRange(args, 2, args.length)));
      case "replay-describe": return new Workloads(at(args[0]), args[1]).describe("");
      case "small-files": return new Workloads(at(args[0]), args[1]).writeSmallFiles(Integer.parseInt(args[2]));
      case "every-operation": return new EveryOperation(at(args[0])).run();
      case "oev": return tool(new OfflineEditsViewer(), new String[] {"-i", args[0], "-o", args[1]});
      case "inotify": return InotifyEvents.list(at(args[0]), Long.parseLong(args[1]), args[2]);
      case "connect": new Socket(args[0], Integer.parseInt(args[1])).close(); return "";
      case "segment": return SegmentReader.read(args[0]);
      case "scan-folder": return SegmentScan.folder(args[0]);
      case "globs": return Globs.expand(args[0], args[1]);
      default: return journalTools().run(conf, command, args);
    }
  }

  /** Loads JournalTools by reflection, because it is compiled only for Hadoop 3.3 and later. */
  private Tools journalTools() throws Exception {
    if (journalTools == null) {
      journalTools = (Tools) Class.forName("JournalTools").getDeclaredConstructor().newInstance();
    }
    return journalTools;
  }

  private String startLoad(String id, String uri, String dir, String ackedFile) throws Exception {
    loads.put(id, new WriteLoad(FileSystem.newInstance(URI.create(uri), settings()), dir, ackedFile));
    return "";
  }

  /**
   * Starts a RecordedLoad.
   * Arguments: ID, URI, directory, history file, number of clients.
   *
   * A NameNode reports success for a retried call before the edit has reached any journal. The RPC
   * timeout is therefore so long that a NameNode that cannot write aborts before any client
   * retries.
   */
  private String startHistory(String[] args) throws Exception {
    Configuration patient = settings();
    int journalLimit = patient.getInt("dfs.qjournal.write-txns.timeout.ms", 20_000);
    patient.setInt(CommonConfigurationKeys.IPC_CLIENT_RPC_TIMEOUT_KEY, 2 * journalLimit);
    FileSystem fs = FileSystem.newInstance(URI.create(args[1]), patient);
    histories.put(args[0], new RecordedLoad(fs, args[2], args[3], Integer.parseInt(args[4])));
    return "";
  }

  /**
   * Lists the entries of the given subdirectories, with one "subdirectory/name" per line. The list
   * is written to a file because it may be very long.
   * Arguments: URI, directory, output file, subdirectories.
   */
  private String list(String[] args) throws Exception {
    try (PrintStream names = new PrintStream(args[2], "UTF-8")) {
      for (String folder : Arrays.copyOfRange(args, 3, args.length)) {
        try {
          for (FileStatus status : at(args[0]).listStatus(new Path(args[1], folder))) {
            names.println(folder + "/" + status.getPath().getName());
          }
        } catch (FileNotFoundException nothingWritten) {
          // The first write creates the subdirectory, so it may not exist. Any lost entry is still
          // detected, because its name is missing from the list.
        }
      }
    }
    return "";
  }

  private FileSystem at(String uri) throws Exception {
    FileSystem known = fileSystems.get(uri);
    if (known == null) {
      known = FileSystem.newInstance(URI.create(uri), conf);
      fileSystems.put(uri, known);
    }
    return known;
  }

  /**
   * Returns a copy of the configuration, because a tool writes generic options such as -fs into its
   * configuration.
   */
  private Configuration ownCopy() {
    return new HdfsConfiguration(conf);
  }

  private String haadmin(String[] args) throws Exception {
    DFSHAAdmin admin = new DFSHAAdmin();
    admin.setConf(ownCopy());
    return tool(admin, args);
  }

  private static String tool(Tool tool, String[] args) throws Exception {
    ByteArrayOutputStream said = new ByteArrayOutputStream();
    int status = ToolStreams.capture(said, () -> ToolRunner.run(tool, args));
    if (status != 0) {
      throw new IllegalStateException("exit " + status + ": " + said.toString("UTF-8"));
    }
    return said.toString("UTF-8");
  }

  private static String escape(String text) {
    return text.replace("\\", "\\\\").replace("\r", "").replace("\n", "\\n");
  }
}
