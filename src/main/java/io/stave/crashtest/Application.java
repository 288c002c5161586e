package io.stave.crashtest;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.stave.Options;
import io.stave.Stave;
import io.stave.crashtest.runner.Byteman;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Rule;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.NotSerializableException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.Serializable;
import java.net.URL;
import java.net.URLClassLoader;
import java.net.URLDecoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Everything that a child JVM needs to run the application's workload. */
record Application(
        CrashTest.Workload workload, CrashTest.Configuration configuration, List<String> jvmOptions, Duration timeout)
        implements Serializable {

    private static final String FILE = "workload.ser";
    private static final int SEGMENT_LENGTH = 64 * 1024;

    static Application read(Path directory) throws IOException, ClassNotFoundException {
        try (ObjectInputStream in = new ObjectInputStream(Files.newInputStream(directory.resolve(FILE)))) {
            return (Application) in.readObject();
        }
    }

    byte[] serialize() throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (ObjectOutputStream out = new ObjectOutputStream(bytes)) {
            out.writeObject(this);
        } catch (NotSerializableException e) {
            throw new IllegalArgumentException(
                    "the workload runs in another JVM, but captures an instance of " + e.getMessage()
                            + ", which is not serializable; use static members, or create it inside the workload",
                    e);
        }
        return bytes.toByteArray();
    }

    static Path store(Path directory) {
        return directory.resolve("store");
    }

    Options options() {
        return configuration.apply(Options.defaults().segmentLength(SEGMENT_LENGTH));
    }

    Stave open(Path directory) {
        return Stave.open(store(directory), options());
    }

    Jvm start(Path directory, List<String> agent, WorkloadMain.Mode mode, Rule.Phase armed, Trial trial)
            throws IOException {
        Files.write(directory.resolve(FILE), serialize());
        // A killed JVM does not delete its temporary files.
        Path temporary = Files.createDirectories(directory.resolve("tmp"));
        List<String> options = new ArrayList<>(agent);
        options.addAll(List.of("-ea", "-Xmx" + Runtime.getRuntime().maxMemory(), "-Djava.io.tmpdir=" + temporary));
        // Startup dominates a child's life, and most of what it would compile never runs again.
        options.add("-XX:CompileThresholdScaling=5");
        options.addAll(jvmOptions);
        CallSite site = trial.site();
        CrashState killAt = trial.killAt();
        return Jvm.start(
                directory,
                classPath(),
                WorkloadMain.class.getName(),
                options,
                List.of(
                        directory.toString(),
                        mode.name(),
                        armed.name(),
                        Long.toString(ProcessHandle.current().pid()),
                        Integer.toString(site == null ? 0 : site.id()),
                        Integer.toString(site == null ? 0 : trial.hit()),
                        killAt == null ? "-" : killAt.encode()));
    }

    /** The test's classes, whether its launcher put them on the class path, the module path or in a class loader. */
    String classPath() {
        List<String> entries = new ArrayList<>();
        entries.add(ClassArchive.firstJar().toString());
        entries.add(Byteman.location(workload.getClass()).toString());
        for (ClassLoader loader = workload.getClass().getClassLoader(); loader != null; loader = loader.getParent()) {
            if (loader instanceof URLClassLoader urls) {
                for (URL url : urls.getURLs()) {
                    entries.add(URLDecoder.decode(url.getPath().replace("+", "%2B"), UTF_8));
                }
            }
        }
        entries.add(System.getProperty("jdk.module.path", ""));
        entries.add(System.getProperty("java.class.path", ""));
        entries.add(Byteman.jar().toString());
        entries.removeIf(String::isEmpty);
        return String.join(File.pathSeparator, entries);
    }
}
