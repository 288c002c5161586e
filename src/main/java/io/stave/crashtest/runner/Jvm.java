package io.stave.crashtest.runner;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A child JVM whose output is collected as it arrives. It uses the parent's JDK and class path, is tuned for fast
 * startup, and sees end of input when the parent exits.
 */
public final class Jvm implements AutoCloseable {

    /** Exit code of a process killed by SIGKILL. */
    public static final int KILLED = 128 + 9;

    /** Exit code of a JVM halted by Byteman's {@code killJVM}. */
    public static final int KILLED_BY_RULE = 255;

    /** The default timeout, long enough on the slowest machine that only a hang exceeds it. */
    public static final Duration TIMEOUT = Duration.ofMinutes(10);

    /** The number of trailing lines that {@link #output()} shows first. */
    private static final int TAIL_LINES = 40;

    private static final Pattern COLLECTOR = Pattern.compile("-XX:\\+Use\\w+GC\\b");
    private static final Pattern INITIAL_HEAP = Pattern.compile("(?<!\\S)(-Xms|-XX:(Initial|Min)HeapSize=)\\w+");

    /** The environment variables from which a JVM takes options. */
    private static final List<String> OPTION_VARIABLES =
            List.of("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS");

    private final Process process;
    private final Thread listener;

    // Guarded by this.
    private final List<String> lines = new ArrayList<>();
    private boolean outputClosed;

    private Jvm(Process process) {
        this.process = process;
        this.listener = new Thread(this::listen, "output of " + process.pid());
        this.listener.setDaemon(true);
        this.listener.start();
    }

    public static Jvm start(Class<?> main, List<String> options, List<String> arguments) throws IOException {
        return start(List.of(), main, options, arguments);
    }

    /** Starts a JVM through a wrapper command such as {@code unshare}. */
    public static Jvm start(List<String> prefix, Class<?> main, List<String> options, List<String> arguments)
            throws IOException {
        return start(prefix, System.getProperty("java.class.path"), main.getName(), options, arguments);
    }

    /** Starts a JVM through a wrapper command, with the given class path. */
    public static Jvm start(
            List<String> prefix, String classPath, String main, List<String> options, List<String> arguments)
            throws IOException {
        return launch(prefix, List.of("-cp", classPath), main, options, arguments);
    }

    /** Starts a JVM with a class path of any length, which is passed in an argument file in {@code directory}. */
    public static Jvm start(Path directory, String classPath, String main, List<String> options, List<String> arguments)
            throws IOException {
        // The launcher reads the file in the platform's encoding.
        Charset encoding = Charset.forName(System.getProperty("native.encoding"));
        Path file = Files.write(
                directory.resolve("class-path"), classPathArguments(classPath).getBytes(encoding));
        return launch(List.of(), List.of("@" + file), main, options, arguments);
    }

    static String classPathArguments(String classPath) {
        return "-cp \"" + classPath.replace("\\", "\\\\").replace("\"", "\\\"") + "\"\n";
    }

    private static Jvm launch(
            List<String> prefix, List<String> classPath, String main, List<String> options, List<String> arguments)
            throws IOException {
        List<String> command = new ArrayList<>(prefix);
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(List.of("-Xmx256m", "-XX:TieredStopAtLevel=1", "-Xshare:auto"));
        if (!selectsCollector(options)) {
            command.add("-XX:+UseSerialGC");
        }
        command.addAll(options);
        command.addAll(classPath);
        command.add(main);
        command.addAll(arguments);
        ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
        dropInitialHeap(builder.environment());
        return new Jvm(builder.start());
    }

    /** A JVM refuses to start if the initial heap that it inherits exceeds the maximum that it is given. */
    static void dropInitialHeap(Map<String, String> environment) {
        for (String name : OPTION_VARIABLES) {
            environment.computeIfPresent(
                    name, (unused, options) -> INITIAL_HEAP.matcher(options).replaceAll(""));
        }
    }

    /** A JVM refuses to start with two garbage collectors. */
    private static boolean selectsCollector(List<String> options) {
        Stream<String> inherited =
                OPTION_VARIABLES.stream().map(name -> System.getenv().getOrDefault(name, ""));
        return Stream.concat(options.stream(), inherited).anyMatch(COLLECTOR.asPredicate());
    }

    private void listen() {
        try (BufferedReader out =
                new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8))) {
            for (String line = out.readLine(); line != null; line = out.readLine()) {
                synchronized (this) {
                    lines.add(line);
                    notifyAll();
                }
            }
        } catch (IOException e) {
            // The child died. Keep the output read so far.
        }
        synchronized (this) {
            outputClosed = true;
            notifyAll();
        }
    }

    /**
     * Waits until a line starts with one of the given tags.
     *
     * @throws AssertionError if the child exits or the timeout expires first
     */
    public void await(String... tags) throws InterruptedException {
        await(TIMEOUT, () -> Arrays.stream(tags).anyMatch(this::printed), Arrays.toString(tags));
    }

    /** Waits for a condition on the output, and throws like {@link #await(String...)}. */
    public synchronized void await(Duration timeout, BooleanSupplier condition, String what)
            throws InterruptedException {
        if (!waitUntil(timeout, condition)) {
            throw new AssertionError(
                    (outputClosed ? "The child exited before " : "Timed out waiting for ") + what + ":\n" + output());
        }
    }

    /** Waits for a condition on the child's output. Returns false if the child exits or the timeout expires first. */
    public synchronized boolean waitUntil(Duration timeout, BooleanSupplier condition) throws InterruptedException {
        long deadline = System.nanoTime() + timeout.toNanos();
        while (!condition.getAsBoolean()) {
            long left = deadline - System.nanoTime();
            if (outputClosed || left <= 0) {
                return false;
            }
            TimeUnit.NANOSECONDS.timedWait(this, left);
        }
        return true;
    }

    /** Whether the child has closed its output, which it does by exiting. */
    public synchronized boolean hasEnded() {
        return outputClosed;
    }

    /** Whether any line of output starts with the tag. */
    public synchronized boolean printed(String tag) {
        return lines.stream().anyMatch(line -> line.startsWith(tag));
    }

    /** The lines of output that start with the tag. */
    public synchronized List<String> lines(String tag) {
        return lines.stream().filter(line -> line.startsWith(tag)).toList();
    }

    /** The whole output. Long output is preceded by its tail, which usually explains a failure. */
    public synchronized String output() {
        int from = lines.size() - TAIL_LINES;
        return from <= 0
                ? indented(lines)
                : indented(lines.subList(from, lines.size())) + "\nFull output:\n" + indented(lines);
    }

    private static String indented(List<String> lines) {
        return "  " + String.join("\n  ", lines);
    }

    /** Writes a line to the child's standard input. */
    public void send(String line) throws IOException {
        process.getOutputStream().write((line + '\n').getBytes(StandardCharsets.US_ASCII));
        process.getOutputStream().flush();
    }

    public boolean isAlive() {
        return process.isAlive();
    }

    /** Sends SIGSTOP and waits until every thread has stopped. */
    public void pause() throws IOException, InterruptedException {
        signal("STOP");
        while (!isPaused()) {
            TimeUnit.MILLISECONDS.sleep(1);
        }
    }

    /** Sends SIGCONT. */
    public void resume() throws IOException, InterruptedException {
        signal("CONT");
    }

    /** Sends SIGTERM. */
    public void terminate() throws IOException, InterruptedException {
        signal("TERM");
    }

    private void signal(String name) throws IOException, InterruptedException {
        String pid = String.valueOf(process.pid());
        int unused = new ProcessBuilder("kill", "-" + name, pid).start().waitFor();
    }

    /** Whether every thread is stopped, or is in a system call and will stop when it returns. */
    private boolean isPaused() throws IOException {
        try (DirectoryStream<Path> threads =
                Files.newDirectoryStream(Path.of("/proc", String.valueOf(process.pid()), "task"))) {
            for (Path thread : threads) {
                String state = Files.readString(thread.resolve("stat"));
                if ("TDZX".indexOf(state.charAt(state.lastIndexOf(')') + 2)) < 0) {
                    return false;
                }
            }
            return true;
        } catch (NoSuchFileException e) {
            return !process.isAlive();
        }
    }

    /** Sends SIGKILL and returns the exit code. */
    public int kill() throws InterruptedException {
        process.destroyForcibly();
        return join();
    }

    /**
     * Waits for the child to exit and returns its exit code.
     *
     * @throws AssertionError if the timeout expires first
     */
    public int join() throws InterruptedException {
        return join(TIMEOUT);
    }

    public int join(Duration timeout) throws InterruptedException {
        if (!process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS)) {
            throw new AssertionError("The child did not exit:\n" + output());
        }
        listener.join();
        return process.exitValue();
    }

    /** Kills the child if it is still running. */
    @Override
    public void close() {
        process.destroyForcibly();
    }
}
