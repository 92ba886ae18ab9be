import java.io.InputStream;
import java.io.OutputStream;
import java.net.URI;
import java.security.PrivilegedExceptionAction;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.ContentSummary;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.StorageType;
import org.apache.hadoop.fs.permission.AclEntry;
import org.apache.hadoop.fs.permission.FsAction;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.hdfs.DistributedFileSystem;
import org.apache.hadoop.hdfs.protocol.EncryptionZone;
import org.apache.hadoop.io.MD5Hash;
import org.apache.hadoop.security.AccessControlException;
import org.apache.hadoop.security.UserGroupInformation;
import org.apache.hadoop.util.VersionInfo;

/** Builds a seeded tree that uses every feature of HDFS directories, and describes any tree. */
final class RandomTree {
  private enum Feature { ZONE, ERASURE_CODING, QUOTA, STORAGE_POLICY, ACL, XATTR, PRIVATE, STICKY }

  private static final String[] USERS = {"anna", "bob", "carol"};
  private static final String[] NAMES = {"plain", "dt=2026%2F12", "it's[1]{a,b}*", "\u540d\u524d", "-$HOME"};
  private static final boolean HAS_ERASURE_CODING = !VersionInfo.getVersion().startsWith("2.");
  private static final String POLICY = "XOR-2-1-1024k";

  private final DistributedFileSystem fs;
  private final List<Feature> deck = new ArrayList<>();
  private Random random;

  RandomTree(FileSystem fs) {
    this.fs = (DistributedFileSystem) fs;
  }

  /** Fills a directory. If a key is given, the directory becomes an encryption zone. */
  String build(String root, long seed, int width, String key) throws Exception {
    random = new Random(seed);
    if (HAS_ERASURE_CODING) {
      fs.getClass().getMethod("enableErasureCodingPolicy", String.class).invoke(fs, POLICY);
    }
    fs.mkdirs(new Path(root));
    if (key != null) {
      fs.createEncryptionZone(new Path(root), key);
    }
    for (int index = 0; index < width; index++) {
      buildDirectory(child(new Path(root), "d" + index), 1);
    }
    return "";
  }

  private Path child(Path parent, String id) {
    return new Path(parent, NAMES[random.nextInt(NAMES.length)] + id);
  }

  /** Draws without replacement, so that four directories use all features. */
  private Feature draw() {
    if (deck.isEmpty()) {
      deck.addAll(Arrays.asList(Feature.values()));
      Collections.shuffle(deck, random);
    }
    return deck.remove(0);
  }

  private void buildDirectory(Path path, int depth) throws Exception {
    fs.mkdirs(path);
    List<Feature> features = Arrays.asList(draw(), draw());
    // Hadoop 2.7 does not nest zones.
    if (features.contains(Feature.ZONE) && (HAS_ERASURE_CODING || fs.getEZForPath(path) == null)) {
      fs.createEncryptionZone(path, "key");
    }
    // This file predates the directory's erasure coding policy and default ACL.
    buildFile(child(path, "f0"));
    for (Feature feature : features) {
      apply(feature, path, true);
    }
    buildFile(child(path, "f1"));
    for (int index = 0; index < 2 * depth; index++) {
      buildDirectory(child(path, "d" + index), depth - 1);
    }
    if (features.contains(Feature.QUOTA)) {
      ContentSummary used = fs.getContentSummary(path);
      fs.setQuota(path, used.getFileCount() + used.getDirectoryCount() + 3, 1L << 34);
      fs.setQuotaByStorageType(path, StorageType.SSD, 1L << 33);
    }
  }

  private void buildFile(Path path) throws Exception {
    byte[] content = new byte[new int[] {0, 10, 5000, 5000, 1_500_000}[random.nextInt(5)]];
    random.nextBytes(content);
    boolean isUsual = random.nextInt(5) > 0;
    OutputStream out = isUsual ? fs.create(path) : fs.create(path, false, 4096, (short) 2, 1 << 20);
    out.write(content);
    close(out);
    apply(Feature.values()[random.nextInt(Feature.values().length)], path, false);
  }

  private void apply(Feature feature, Path path, boolean isDirectory) throws Exception {
    String user = USERS[random.nextInt(USERS.length)];
    if (feature == Feature.ERASURE_CODING && isDirectory && HAS_ERASURE_CODING) {
      fs.getClass().getMethod("setErasureCodingPolicy", Path.class, String.class).invoke(fs, path, POLICY);
    } else if (feature == Feature.STORAGE_POLICY) {
      fs.setStoragePolicy(path, random.nextBoolean() ? "ALL_SSD" : "HOT");
    } else if (feature == Feature.ACL) {
      String inherited = isDirectory ? ",default:user:carol:r-x,default:other::---" : "";
      fs.modifyAclEntries(path, AclEntry.parseAclSpec("user:" + user + ":rwx,mask::r-x,other::---" + inherited, true));
    } else if (feature == Feature.XATTR) {
      fs.setXAttr(path, "user.empty", null);
      fs.setXAttr(path, "trusted.number", new byte[] {0, (byte) random.nextInt()});
    } else if (feature == Feature.PRIVATE) {
      fs.setOwner(path, user, user + "s");
      fs.setPermission(path, new FsPermission((short) 0700));
    } else if (feature == Feature.STICKY && isDirectory) {
      fs.setPermission(path, new FsPermission((short) 01777));
    }
  }

  /** Sets, replaces and removes the attributes of a tree, and moves some entries, but writes no data. */
  String change(String root, long seed) throws Exception {
    random = new Random(seed);
    List<FileStatus> entries = new ArrayList<>(Arrays.asList(fs.getFileStatus(new Path(root))));
    for (int index = 0; index < entries.size(); index++) {
      if (entries.get(index).isDirectory()) {
        entries.addAll(Arrays.asList(fs.listStatus(entries.get(index).getPath())));
      }
    }
    for (FileStatus entry : entries) {
      for (int round = 0; round < 3; round++) {
        change(entry.getPath(), entry.isDirectory());
      }
    }
    Collections.reverse(entries);
    for (FileStatus entry : entries) {
      Path path = entry.getPath();
      if (path.depth() > new Path(root).depth() + 1 && fs.getEZForPath(path) == null && random.nextInt(3) == 0) {
        fs.rename(path, new Path(root, "moved" + random.nextInt()));
      }
    }
    return "";
  }

  private void change(Path path, boolean isDirectory) throws Exception {
    switch (random.nextInt(6) + (isDirectory ? 0 : 6)) {
      case 0:
        fs.setQuota(path, 1000 + random.nextInt(1000), random.nextBoolean() ? -1 : 1L << 36);
        fs.setQuotaByStorageType(path, StorageType.SSD, random.nextBoolean() ? -1 : 1L << 35);
        break;
      case 1:
      case 2:
        if (HAS_ERASURE_CODING) {
          String policy = random.nextBoolean() ? POLICY : "replication";
          fs.getClass().getMethod("setErasureCodingPolicy", Path.class, String.class).invoke(fs, path, policy);
          if (random.nextBoolean()) {
            fs.getClass().getMethod("unsetErasureCodingPolicy", Path.class).invoke(fs, path);
          }
        }
        break;
      case 3:
      case 6: fs.setStoragePolicy(path, random.nextBoolean() ? "ALL_SSD" : "HOT"); break;
      case 4:
      case 7:
        fs.setXAttr(path, "user.later", random.nextBoolean() ? new byte[0] : null);
        fs.setXAttr(path, "trusted.number", new byte[] {1, (byte) random.nextInt()});
        break;
      case 5:
      case 8:
        for (String name : fs.listXAttrs(path)) {
          fs.removeXAttr(path, name);
        }
        break;
      case 9: fs.setTimes(path, 1_000_000_000_000L + random.nextInt(), -1); break;
      default: fs.setReplication(path, (short) (1 + random.nextInt(2)));
    }
  }

  /** Returns a line for each path: the path, a tab, its attributes and the users who can read it. */
  String describe(String root, Configuration conf) throws Exception {
    Map<String, FileSystem> users = new TreeMap<>();
    URI uri = fs.getUri();
    for (String name : USERS) {
      UserGroupInformation user = UserGroupInformation.createProxyUser(name, UserGroupInformation.getLoginUser());
      users.put(name, user.doAs((PrivilegedExceptionAction<FileSystem>) () -> FileSystem.get(uri, conf)));
    }
    StringBuilder lines = new StringBuilder();
    describe(fs.getFileStatus(new Path(root)), users, lines);
    for (FileSystem own : users.values()) {
      own.close();
    }
    return lines.toString();
  }

  private void describe(FileStatus status, Map<String, FileSystem> users, StringBuilder lines) throws Exception {
    Path path = status.getPath();
    Map<String, Object> facts = attributes(status);
    for (Map.Entry<String, FileSystem> user : users.entrySet()) {
      try {
        user.getValue().access(path, FsAction.READ);
        facts.put(user.getKey(), "reads");
      } catch (AccessControlException denied) {
        facts.put(user.getKey(), "denied");
      }
    }
    lines.append(path.toUri().getPath()).append('\t').append(facts).append('\n');
    for (FileStatus child : status.isDirectory() ? fs.listStatus(path) : new FileStatus[0]) {
      describe(child, users, lines);
    }
  }

  private Map<String, Object> attributes(FileStatus status) throws Exception {
    Path path = status.getPath();
    String plain = path.toUri().getPath();
    Map<String, Object> facts = new TreeMap<>();
    facts.put("access", status.getPermission() + " " + fs.getAclStatus(path));
    facts.put("storage", fs.getClient().getFileInfo(plain).getStoragePolicy());
    EncryptionZone zone = fs.getEZForPath(path);
    facts.put("zone", zone == null ? "none" : zone.getPath().equals(plain) ? "root" : "inside");
    fs.getXAttrs(path).forEach((name, value) -> facts.put(name, Arrays.toString(value)));
    if (HAS_ERASURE_CODING) {
      facts.put("coding", fs.getClass().getMethod("getErasureCodingPolicy", Path.class).invoke(fs, path));
    }
    if (status.isDirectory()) {
      ContentSummary summary = fs.getContentSummary(path);
      facts.put("quotas", Arrays.asList(summary.getQuota(), summary.getSpaceQuota(), summary.getTypeQuota(StorageType.SSD)));
    } else {
      facts.put("file", Arrays.asList(status.getModificationTime(), status.getBlockSize(), status.getReplication()));
      facts.put("content", digest(path));
      // Equal ciphertext shows that the DataNodes did not receive the plaintext.
      facts.put("ciphertext", zone == null ? null : digest(new Path("/.reserved/raw" + plain)));
    }
    return facts;
  }

  private MD5Hash digest(Path path) throws Exception {
    InputStream in = fs.open(path);
    MD5Hash digest = MD5Hash.digest(in);
    close(in);
    return digest;
  }

  private static void close(AutoCloseable stream) throws Exception {
    try {
      stream.close();
    } catch (NoSuchMethodError afterClosing) {
      // Hadoop 2.7 frees the buffers of an encrypted stream with a method that only Java 8 has.
    }
  }
}
