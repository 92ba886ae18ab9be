import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.util.ServicePlugin;

/** Enables symbolic links in a NameNode, which has no configuration key for them. */
public final class SymlinkPlugin implements ServicePlugin {
  @Override
  public void start(Object service) {
    FileSystem.enableSymlinks();
  }

  @Override
  public void stop() {}

  @Override
  public void close() {}
}
