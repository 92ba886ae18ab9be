import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.util.concurrent.Callable;

/**
 * The standard streams for tools that run concurrently in one JVM. A thread's output goes to its
 * capture buffer if it has one, and otherwise to the log. Every confirmation prompt is answered
 * with yes.
 */
final class ToolStreams {
  private static final ThreadLocal<ByteArrayOutputStream> CAPTURED = new ThreadLocal<>();

  private ToolStreams() {}

  /** Replaces the standard streams of this JVM. */
  static void install() throws Exception {
    PrintStream log = System.err;
    PrintStream output = new PrintStream(new OutputStream() {
      @Override
      public void write(int b) {
        write(new byte[] {(byte) b}, 0, 1);
      }

      @Override
      public void write(byte[] bytes, int from, int length) {
        ByteArrayOutputStream captured = CAPTURED.get();
        if (captured == null) {
          log.write(bytes, from, length);
        } else {
          captured.write(bytes, from, length);
        }
      }
    }, true, "UTF-8");
    System.setOut(output);
    System.setErr(output);
    System.setIn(new Consent());
  }

  /** Runs a call, and appends everything that this thread prints meanwhile to {@code said}. */
  static <T> T capture(ByteArrayOutputStream said, Callable<T> call) throws Exception {
    CAPTURED.set(said);
    try {
      return call.call();
    } finally {
      CAPTURED.remove();
    }
  }

  /** Gives each thread an endless sequence of "Y" lines. */
  private static final class Consent extends InputStream {
    private final ThreadLocal<Boolean> said = ThreadLocal.withInitial(() -> false);

    @Override
    public int read() {
      boolean ended = said.get();
      said.set(!ended);
      return ended ? '\n' : 'Y';
    }
  }
}
