import java.io.*;
import java.net.*;
import java.nio.file.*;
import java.security.*;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.*;
import javax.net.ssl.*;
import org.apache.hadoop.security.ssl.SSLHostnameVerifier;

/** Compares the verdicts of cases.txt with those of Java, over real connections. See README.md. */
public class JavaVerdicts {
  static final char[] PASSWORD = "unused".toCharArray();

  public static void main(String[] args) throws Exception {
    List<String[]> cases =
        new BufferedReader(new InputStreamReader(System.in)).lines().map(line -> line.split(" ")).toList();
    Files.write(Path.of("hosts"), cases.stream().map(row -> "127.0.0.1 " + row[2]).toList());
    System.setProperty("jdk.net.hosts.file", "hosts");
    int differences = 0;
    for (String[] row : cases) {
      String found = verdicts(row[0] + ".pem", row[2]);
      if (!found.equals(row[1].replace('!', 'y'))) {
        System.out.println("line " + row[0] + ": expected " + row[1] + ", but Java says " + found);
        differences++;
      }
    }
    System.out.println(cases.size() + " cases, " + differences + " differences, Java " + Runtime.version());
    System.exit(differences == 0 ? 0 : 1);
  }

  static String verdicts(String file, String host) throws Exception {
    X509Certificate[] chain;
    try {
      chain = certificates(file);
    } catch (java.security.cert.CertificateException malformed) {
      return "nnn";
    }
    SSLContext context = context(chain);
    InetAddress loopback = InetAddress.getLoopbackAddress();
    try (ServerSocket server = context.getServerSocketFactory().createServerSocket(0, 9, loopback)) {
      new Thread(() -> serve(server)).start();
      URL url = new URL("https", host, server.getLocalPort(), "/");
      return https(context, url, SSLHostnameVerifier.DEFAULT)
          + https(context, url, SSLHostnameVerifier.STRICT)
          + zooKeeper(context, url);
    }
  }

  static void serve(ServerSocket server) {
    while (!server.isClosed()) {
      try (SSLSocket socket = (SSLSocket) server.accept()) {
        socket.getInputStream().read();
      } catch (IOException refused) {
        // The client reports the verdict.
      }
    }
  }

  static String https(SSLContext context, URL url, HostnameVerifier verifier) throws IOException {
    HttpsURLConnection connection = (HttpsURLConnection) url.openConnection(Proxy.NO_PROXY);
    connection.setSSLSocketFactory(context.getSocketFactory());
    connection.setHostnameVerifier(verifier);
    try {
      connection.connect();
      return "y";
    } catch (IOException refused) {
      return "n";
    } finally {
      connection.disconnect();
    }
  }

  static String zooKeeper(SSLContext context, URL url) throws Exception {
    var create = Class.forName("org.apache.zookeeper.common.ZKHostnameVerifier").getDeclaredConstructor();
    create.setAccessible(true);
    try (var socket = (SSLSocket) context.getSocketFactory().createSocket(url.getHost(), url.getPort())) {
      socket.startHandshake();
      return ((HostnameVerifier) create.newInstance()).verify(url.getHost(), socket.getSession()) ? "y" : "n";
    } catch (IOException refused) {
      return "n";
    }
  }

  static SSLContext context(X509Certificate[] chain) throws Exception {
    byte[] key = Base64.getMimeDecoder().decode(Files.readString(Path.of("key.pem")).replaceAll("-----.*", ""));
    KeyStore identity = KeyStore.getInstance("JKS"), trusted = KeyStore.getInstance("JKS");
    identity.load(null, null);
    identity.setKeyEntry(
        "server", KeyFactory.getInstance("Ed25519").generatePrivate(new PKCS8EncodedKeySpec(key)), PASSWORD, chain);
    trusted.load(null, null);
    trusted.setCertificateEntry("root", certificates("root.pem")[0]);
    KeyManagerFactory keys = KeyManagerFactory.getInstance("SunX509");
    keys.init(identity, PASSWORD);
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(trusted);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
    return context;
  }

  static X509Certificate[] certificates(String file) throws Exception {
    try (InputStream in = new FileInputStream(file)) {
      return CertificateFactory.getInstance("X.509").generateCertificates(in).toArray(X509Certificate[]::new);
    }
  }
}
