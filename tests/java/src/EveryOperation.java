import java.lang.reflect.Array;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.Map;

import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Options;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.StorageType;
import org.apache.hadoop.fs.permission.AclEntry;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.hdfs.DistributedFileSystem;
import org.apache.hadoop.hdfs.protocol.CacheDirectiveInfo;
import org.apache.hadoop.hdfs.protocol.CachePoolInfo;
import org.apache.hadoop.hdfs.protocol.HdfsConstants.RollingUpgradeAction;
import org.apache.hadoop.security.UserGroupInformation;
import org.apache.hadoop.security.token.Token;
import org.apache.hadoop.util.VersionInfo;

/** Makes a NameNode of Hadoop 2.7 or later log every operation that a client can cause. */
final class EveryOperation {
  private static final int BLOCK_BYTES = 1 << 20;

  private final DistributedFileSystem fs;
  private final Path directory = new Path("/every/café \ud842\udfb7");

  EveryOperation(FileSystem fs) {
    this.fs = (DistributedFileSystem) fs;
  }

  String run() throws Exception {
    fs.mkdirs(directory);
    attributes();
    files();
    snapshots();
    caching();
    Token<?> token = fs.getDelegationToken(UserGroupInformation.getCurrentUser().getShortUserName());
    token.renew(fs.getConf());
    token.cancel(fs.getConf());
    if (!VersionInfo.getVersion().startsWith("2.")) {
      erasureCoding();
    }
    fs.delete(directory, true);
    fs.rollingUpgrade(RollingUpgradeAction.PREPARE);
    fs.rollingUpgrade(RollingUpgradeAction.FINALIZE);
    return "";
  }

  private Path child(String name) {
    return new Path(directory, name);
  }

  private void attributes() throws Exception {
    fs.setPermission(directory, new FsPermission((short) 01775));
    fs.setOwner(directory, "anna", null);
    fs.setOwner(directory, null, "sales");
    fs.setTimes(directory, 1000, -1);
    fs.setQuota(directory, 1000, 1L << 40);
    fs.setQuotaByStorageType(directory, StorageType.SSD, 1L << 30);
    fs.setStoragePolicy(directory, "HOT");
    fs.modifyAclEntries(directory, AclEntry.parseAclSpec("user:ben:r-x,default:group:audit:r--", true));
    fs.setXAttr(directory, "user.password", "hunter2".getBytes(StandardCharsets.UTF_8));
    fs.removeXAttr(directory, "user.password");
    fs.mkdirs(child("inherits"));
    fs.removeAcl(child("inherits"));
  }

  private Path write(String name, int bytes) throws Exception {
    try (FSDataOutputStream out = fs.create(child(name), true, 4096, (short) 1, BLOCK_BYTES)) {
      out.write(new byte[bytes]);
    }
    return child(name);
  }

  private void files() throws Exception {
    Path target = write("target", BLOCK_BYTES);
    fs.concat(target, new Path[] {write("second", BLOCK_BYTES), write("third", BLOCK_BYTES + 77)});
    try (FSDataOutputStream out = fs.append(target)) {
      out.write(1);
      out.hsync();
    }
    fs.truncate(target, BLOCK_BYTES);
    fs.truncate(write("cut", 500), 300);
    fs.setReplication(target, (short) 2);
    fs.rename(target, child("moved"));
    fs.rename(write("new", 0), child("moved"), Options.Rename.OVERWRITE);
    fs.getClient().createSymlink("../a target", "/every/link", false);
    fs.create(child("abandoned"), true, 4096, (short) 1, BLOCK_BYTES).write(1);
    FSDataOutputStream open = fs.create(child("open"), true, 4096, (short) 1, BLOCK_BYTES);
    open.write(1);
    open.hflush();
    fs.recoverLease(child("open"));
  }

  private void snapshots() throws Exception {
    fs.allowSnapshot(directory);
    fs.createSnapshot(directory, "monday");
    fs.renameSnapshot(directory, "monday", "tuesday");
    fs.deleteSnapshot(directory, "tuesday");
    fs.disallowSnapshot(directory);
  }

  private void caching() throws Exception {
    fs.addCachePool(new CachePoolInfo("pool").setOwnerName("anna").setGroupName("sales")
        .setMode(new FsPermission((short) 0750)).setLimit(1L << 33).setMaxRelativeExpiryMs(86_400_000L));
    fs.modifyCachePool(new CachePoolInfo("pool").setLimit(1L << 34));
    long id = fs.addCacheDirective(new CacheDirectiveInfo.Builder().setPath(child("moved")).setPool("pool")
        .setReplication((short) 1).build());
    fs.modifyCacheDirective(new CacheDirectiveInfo.Builder().setId(id).setReplication((short) 2).build());
    fs.removeCacheDirective(id);
    fs.removeCachePool("pool");
  }

  /** Uses reflection, because this class is also compiled against Hadoop 2. */
  private void erasureCoding() throws Exception {
    Class<?> schemas = Class.forName("org.apache.hadoop.io.erasurecode.ECSchema");
    Class<?> policies = Class.forName("org.apache.hadoop.hdfs.protocol.ErasureCodingPolicy");
    Object schema = schemas.getConstructor(String.class, int.class, int.class, Map.class)
        .newInstance("rs", 5, 3, Collections.singletonMap("option", "value"));
    Object added = Array.newInstance(policies, 1);
    Array.set(added, 0, policies.getConstructor(schemas, int.class).newInstance(schema, 8192));
    fs.getClass().getMethod("addErasureCodingPolicies", added.getClass()).invoke(fs, added);
    for (String verb : new String[] {"enable", "disable", "remove"}) {
      fs.getClass().getMethod(verb + "ErasureCodingPolicy", String.class).invoke(fs, "RS-5-3-8k");
    }
  }
}
