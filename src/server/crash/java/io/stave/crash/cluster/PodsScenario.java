package io.stave.crash.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.stave.crash.support.Namespace;
import io.stave.crash.support.TestNetwork;
import io.stave.crashtest.runner.Scratch;
import io.stave.server.Main;
import io.stave.server.lifecycle.Server;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.ProcessBuilder.Redirect;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.Nullable;
import org.yaml.snakeyaml.Yaml;

/**
 * Runs the manifests' commands for three pods, each in its own network namespace, and mimics Kubernetes: a restarted
 * pod gets a new address, to which its name then resolves. Runs in a {@link Namespace#MACHINE} and takes a directory as
 * its argument.
 */
public final class PodsScenario {

    private static final Path MANIFESTS = Path.of("src/server/package/kubernetes");
    private static final String SERVER = "server.yaml";
    private static final String CLUSTER = "cluster.yaml";
    private static final String RESTORE = "restore.yaml";
    private static final int PODS = 3;
    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final int ADDRESSES = 16;

    /** A pod. It has the address of a network namespace, and its disk outlives it. */
    private static final class Pod {
        final Path volume;
        int place;

        @Nullable
        Process process;

        Pod(Path volume) {
            this.volume = volume;
        }
    }

    private final Path directory;
    private final TestNetwork network = TestNetwork.isolated(ADDRESSES);
    private final List<Pod> pods = new ArrayList<>();
    private final SSLContext trusting = SSLContext.getInstance("TLS");
    private int places;
    private String manifest = SERVER;
    private String token = "";

    private PodsScenario(Path directory) throws Exception {
        this.directory = directory;
        trusting.init(null, new TrustManager[] {new Kubelet()}, new SecureRandom());
        for (String name : List.of("tls", "join", "bin", "tmp")) {
            Files.createDirectory(directory.resolve(name));
        }
        for (Map.Entry<String, String> file :
                Map.of("first.pem", "tls.crt", "first.key", "tls.key").entrySet()) {
            try (InputStream in = Server.class.getResourceAsStream(file.getKey())) {
                Files.write(directory.resolve("tls").resolve(file.getValue()), in.readAllBytes());
            }
        }
        Path program = directory.resolve("bin/stave");
        Files.writeString(
                program,
                "#!/bin/sh\nexec '" + System.getProperty("java.home")
                        + "/bin/java' -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp '"
                        + System.getProperty("java.class.path") + "' " + Main.class.getName() + " \"$@\"\n");
        if (!program.toFile().setExecutable(true)) {
            throw new IOException(program + " cannot be executed");
        }
    }

    /** Exits with 0 on success. */
    public static void main(String[] arguments) {
        int exit = 1;
        try {
            new PodsScenario(Path.of(arguments[0])).run();
            exit = 0;
        } catch (Throwable e) {
            e.printStackTrace(System.out);
        }
        System.exit(exit);
    }

    private void run() throws Exception {
        for (int i = 0; i < PODS; i++) {
            pods.add(new Pod(Files.createDirectory(directory.resolve("stave-" + i))));
        }
        start(0);
        awaitReady(0);
        token = execute(0, "stave", "token", "create", "shop").strip();
        RegionScenario.until(TIMEOUT, "the token is accepted", () -> put(0, "one") == 200);
        stop(0);

        manifest = CLUSTER;
        found();
        require("one", 0, 1, 2);
        execute(1, "stave", "backup", "create", directory.resolve("backups").toString());
        require(200, put(1, "two"));

        stop(1);
        start(1);
        awaitReady(1);
        require("two", 1);

        // The node that bootstrapped the cluster must not bootstrap a second one.
        stop(0);
        empty(0);
        start(0);
        awaitReady(0);
        require("two", 0);

        stop(0, 1, 2);
        start(0, 1, 2);
        awaitReady(0, 1, 2);
        require("two", 0, 1, 2);
        System.out.println(execute(1, "stave", "cluster", "status"));

        stop(0, 1, 2);
        manifest = RESTORE;
        execute(0);
        empty(1);
        empty(2);
        manifest = CLUSTER;
        found();
        require("one", 0, 1, 2);
    }

    /** Bootstraps a cluster from the first node's data and joins the others. */
    private void found() throws Exception {
        secret("found");
        start(0, 1, 2);
        awaitReady(0);
        secret(execute(0, "stave", "cluster", "add"));
        awaitReady(1, 2);
    }

    private void empty(int pod) throws IOException {
        Scratch.deleteAll(pods.get(pod).volume);
        Path unused = Files.createDirectory(pods.get(pod).volume);
    }

    private void secret(String text) throws IOException {
        Files.writeString(directory.resolve("join/join"), text);
    }

    /** The container's command, with this scenario's directories substituted for its volumes. */
    private ProcessBuilder in(int pod, List<String> command) throws IOException {
        String text = Files.readString(MANIFESTS.resolve(manifest))
                .replace("/var/lib/stave", pods.get(pod).volume.toString())
                .replace("/etc/stave/", directory + "/");
        Map<?, ?> container = Map.of();
        for (Object document : new Yaml().loadAll(text)) {
            if (at(document, "spec", "template") != null) {
                container = (Map<?, ?>) ((List<?>) at(document, "spec", "template", "spec", "containers")).get(0);
            }
        }
        List<String> all = new ArrayList<>(network.enter(pods.get(pod).place));
        all.addAll(List.of("unshare", "-m", "--propagation", "private", "bash", "-c"));
        all.addAll(List.of("mount --bind '" + directory + "/hosts' /etc/hosts && exec \"$@\"", "pod"));
        if (command.isEmpty()) {
            ((List<?>) container.get("command")).forEach(word -> all.add((String) word));
        } else {
            all.addAll(command);
        }
        ProcessBuilder builder = new ProcessBuilder(all).redirectErrorStream(true);
        Map<String, String> environment = new HashMap<>();
        for (Object variable : (List<?>) container.get("env")) {
            environment.put((String) at(variable, "name"), (String) at(variable, "value"));
        }
        builder.environment().putAll(environment);
        builder.environment().put("HOSTNAME", "stave-" + pod);
        if (manifest.equals(RESTORE)) {
            builder.environment()
                    .put("STAVE_BACKUP", directory.resolve("backups").toString());
        }
        builder.environment().merge("PATH", directory + "/bin:", (path, own) -> own + path);
        return builder;
    }

    private static Object at(Object object, String... names) {
        Object found = object;
        for (String name : names) {
            found = ((Map<?, ?>) found).get(name);
        }
        return found;
    }

    /** Emulates {@code kubectl exec}. Without a command, runs the container's own. */
    private String execute(int pod, String... command) throws IOException, InterruptedException {
        Process process = in(pod, List.of(command)).start();
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        if (process.waitFor() != 0) {
            throw new IOException(String.join(" ", command) + ": " + output);
        }
        return output;
    }

    /** Starts pods at previously unused addresses. */
    private void start(int... which) throws IOException {
        for (int pod : which) {
            pods.get(pod).place = places++;
        }
        lead();
        for (int pod : which) {
            pods.get(pod).process = in(pod, List.of())
                    .redirectOutput(Redirect.appendTo(output(pod).toFile()))
                    .start();
        }
    }

    private Path output(int pod) {
        return directory.resolve("output-" + pod);
    }

    private void stop(int... which) throws InterruptedException {
        for (int pod : which) {
            pods.get(pod).process.destroy();
        }
        for (int pod : which) {
            Process process = pods.get(pod).process;
            if (!process.waitFor(1, TimeUnit.MINUTES) || process.exitValue() != 0) {
                throw new AssertionError("stave-" + pod + " did not exit cleanly");
            }
            pods.get(pod).process = null;
        }
    }

    /** Updates the hosts file: one name per node, and {@code stave} for a ready pod. */
    private void lead() throws IOException {
        StringBuilder hosts = new StringBuilder("127.0.0.1 localhost\n");
        for (int i = 0; i < pods.size(); i++) {
            String address = network.address(pods.get(i).place);
            hosts.append(address + " stave-" + i + ".stave-nodes\n");
            if (hosts.indexOf(" stave\n") < 0 && isReady(i)) {
                hosts.append(address + " stave\n");
            }
        }
        // Write in place, because the file is mounted.
        Files.writeString(directory.resolve("hosts"), hosts);
    }

    private void awaitReady(int... which) throws Exception {
        for (int pod : which) {
            RegionScenario.until(
                    TIMEOUT, "stave-" + pod + " is ready at " + network.address(pods.get(pod).place), () -> {
                        if (pods.get(pod).process.isAlive()) {
                            return isReady(pod);
                        }
                        throw new AssertionError("stave-" + pod + " exited:\n" + Files.readString(output(pod)));
                    });
            lead();
        }
    }

    private boolean isReady(int pod) {
        try {
            return pods.get(pod).process != null && ask(pod, "/readyz", null).getResponseCode() == 200;
        } catch (IOException e) {
            return false;
        }
    }

    private int put(int pod, String value) throws IOException {
        return ask(pod, "/kv/key", value).getResponseCode();
    }

    private static void require(int expected, int status) {
        if (status != expected) {
            throw new AssertionError("unexpected status " + status);
        }
    }

    private void require(String value, int... which) throws IOException {
        for (int pod : which) {
            String found = new String(ask(pod, "/kv/key", null).getInputStream().readAllBytes(), UTF_8);
            if (!found.equals(value)) {
                throw new AssertionError("stave-" + pod + " has '" + found + "' instead of '" + value + "'");
            }
        }
    }

    private HttpsURLConnection ask(int pod, String path, @Nullable String value) throws IOException {
        URI address = URI.create("https://" + network.address(pods.get(pod).place) + ":7379" + path);
        HttpsURLConnection connection = (HttpsURLConnection) address.toURL().openConnection();
        connection.setSSLSocketFactory(trusting.getSocketFactory());
        connection.setHostnameVerifier((name, session) -> true);
        connection.setConnectTimeout(5_000);
        connection.setReadTimeout(15_000);
        connection.setRequestProperty("Authorization", "Bearer " + token);
        if (value != null) {
            connection.setRequestMethod("PUT");
            connection.setDoOutput(true);
            try (OutputStream out = connection.getOutputStream()) {
                out.write(value.getBytes(UTF_8));
            }
        }
        return connection;
    }

    /** Accepts any server certificate, as the kubelet's probes do. */
    private static final class Kubelet implements X509TrustManager {
        @Override
        public void checkClientTrusted(X509Certificate[] chain, String kind) {
            // There are no clients.
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String kind) {
            // Trust all.
        }

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }
}
