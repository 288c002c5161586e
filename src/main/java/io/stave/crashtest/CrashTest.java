package io.stave.crashtest;

import io.stave.Options;
import io.stave.Stave;
import java.io.IOException;
import java.io.Serializable;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Tests that an application's data stays consistent when its process is killed or its disk fails.
 *
 * <pre>{@code
 * CrashTest.of((store, done) -> {
 *     new Shop(store).order("order-1");
 *     done.accept("order-1");
 * }).verify((store, done) -> assertTrue(new Shop(store).orders().containsAll(done)));
 * }</pre>
 *
 * <p>The workload first runs once in a child JVM and is recorded. The check then runs on the store as a kill after each
 * of its writes would have left it; see {@link #replay}.
 *
 * <p>Then, for each fault, the workload runs on a new store in a child JVM under Byteman, and the store is reopened and
 * checked. Each call site that writes is tried with a kill after the write, a kill while the write is held back, and an
 * I/O failure, and each that takes a checkpoint with the last two. Further kills and I/O failures strike inside the
 * store. A kill does not lose the page cache, so writes that were not fsynced survive it; {@link #powerCuts} tests
 * those.
 *
 * <p>Call {@link #verify} from a JUnit test. Instances are not thread-safe.
 *
 * @since 0.5
 */
public final class CrashTest {

    /** The application code under test. It is serialized, so a lambda must not use the test's instance members. */
    @FunctionalInterface
    public interface Workload extends Serializable {
        /**
         * Writes to an empty store, and returns when all its threads and asynchronous writes have finished. Several
         * child JVMs run at once. After an I/O failure it may handle the store's exception, rethrow it, or wrap it.
         *
         * @param done reports, from any thread, an operation that must now survive a crash
         */
        void run(Stave store, Consumer<String> done) throws Exception;
    }

    /** The application's invariants. Runs on the test's thread. */
    @FunctionalInterface
    public interface Check {
        /**
         * Throws if the reopened store is inconsistent.
         *
         * @param done what the workload had reported, in order. The store may also hold operations that were in flight
         */
        void run(Stave store, List<String> done) throws Exception;
    }

    /** Adjusts the store's options. It is serialized like a {@link Workload}. */
    @FunctionalInterface
    public interface Configuration extends UnaryOperator<Options>, Serializable {}

    private final Workload workload;
    private final List<Path> scripts = new ArrayList<>();
    private final List<String> jvmOptions = new ArrayList<>();
    private Configuration configuration = options -> options;
    private Duration timeout = Duration.ofSeconds(30);
    private Duration budget = Duration.ofSeconds(25);
    private boolean replay = true;
    private boolean powerCuts;
    private @Nullable String selector;
    private @Nullable Long seed;

    private CrashTest(Workload workload) {
        this.workload = Objects.requireNonNull(workload, "workload");
    }

    /** Returns a test of the workload. */
    public static CrashTest of(Workload workload) {
        return new CrashTest(workload);
    }

    /** Sets the options for the workload and the check, starting from the defaults with segments of 64 KiB. */
    public CrashTest options(Configuration configuration) {
        this.configuration = Objects.requireNonNull(configuration, "configuration");
        return this;
    }

    /** Adds each rule of a Byteman script as a fault. A rule that does not compile or matches no code is rejected. */
    public CrashTest rules(Path script) {
        scripts.add(Objects.requireNonNull(script, "script"));
        return this;
    }

    /** Adds options for the child JVMs, such as the system properties that the workload needs. */
    public CrashTest jvmOptions(String... options) {
        jvmOptions.addAll(List.of(options));
        return this;
    }

    /**
     * Limits each run of the workload; the default is 30 seconds. A workload that is idle for this long hangs. One that
     * is still active may use this much CPU time, and five times as much real time.
     */
    public CrashTest timeout(Duration timeout) {
        if (timeout.isNegative() || timeout.isZero() || timeout.compareTo(Duration.ofDays(1)) > 0) {
            throw new IllegalArgumentException("the timeout must be positive and at most a day, got " + timeout);
        }
        this.timeout = timeout;
        return this;
    }

    /**
     * Sets the time after which no kind of fault is repeated; the default is 25 seconds. The {@linkplain #replay
     * replay} runs, and every kind that the workload reaches is tried once, however long that takes, so zero gives the
     * smallest run that can pass. The run ends at the first failure. If faults are {@linkplain #only selected}, they
     * all run instead.
     *
     * @since 0.6
     */
    public CrashTest budget(Duration budget) {
        if (budget.isNegative()) {
            throw new IllegalArgumentException("the budget must not be negative, got " + budget);
        }
        this.budget = budget;
        return this;
    }

    /**
     * Also simulates a power cut whenever an operation is reported as done: the log loses everything that the
     * application has not had fsynced. Use it if reported operations must survive the loss of the machine.
     *
     * @since 0.6
     */
    public CrashTest powerCuts() {
        this.powerCuts = true;
        return this;
    }

    /**
     * Sets whether the check runs on every crash state of one recorded run; the default is true. More than 5,000 states
     * are sampled for four times the {@linkplain #budget budget}.
     *
     * <p>A replay does not restore files outside the store, so a state that fails is tried again with a real kill. The
     * failure is dismissed only if that kill reaches the same keys, values and reported operations, and passes. Turn
     * the replay off if the check reads such files and the workload differs from run to run.
     *
     * @since 0.7
     */
    public CrashTest replay(boolean replay) {
        this.replay = replay;
        return this;
    }

    /**
     * Repeats the choices of an earlier run; by default each run has a new seed. The system property
     * {@code stave.crash.seed} overrides this.
     *
     * @since 0.6
     */
    public CrashTest seed(long seed) {
        this.seed = seed;
        return this;
    }

    /**
     * Selects faults by name, name fragment or script, separated by commas: {@code "after write,fail.btm"}. The system
     * property {@code byteman} overrides this. The empty string selects all, and {@code "replay"} the
     * {@linkplain #replay replay}.
     */
    public CrashTest only(String faults) {
        this.selector = Objects.requireNonNull(faults, "faults");
        return this;
    }

    /**
     * Runs the workload and the check without a fault, in each crash state and under each fault, and prints a table of
     * the results. Stores that fail are kept under {@code target/crash}, with Gradle {@code build/crash}, or the system
     * property {@code stave.crash.dir}.
     *
     * @throws AssertionError if the check fails, the workload hangs, throws or writes nothing, no fault fires, a call
     *     site is never reached again, or Byteman cannot transform the JDK
     * @throws IllegalArgumentException if the workload is not serializable, a rule is invalid, or a selector matches
     *     nothing
     * @throws IllegalStateException if Byteman is not on the class path, or the thread is interrupted
     * @throws UncheckedIOException if a script cannot be read or the stores' directory cannot be written
     */
    public void verify(Check check) {
        Objects.requireNonNull(check, "check");
        Application application = new Application(workload, configuration, List.copyOf(jvmOptions), timeout);
        long chosenSeed = Long.getLong("stave.crash.seed", seed == null ? System.nanoTime() : seed);
        try {
            new Campaign(application, check, Faults.load(scripts, application.classPath(), powerCuts), chosenSeed)
                    .run(testName(), Selection.of(System.getProperty("byteman", selector), replay), budget);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("the crash test was interrupted", e);
        }
    }

    /** The running test as Maven selects it: the innermost method that was invoked by reflection. */
    private static String testName() {
        StackTraceElement test = Arrays.stream(new Throwable().getStackTrace())
                .takeWhile(frame -> !frame.getClassName().startsWith("jdk.internal.reflect."))
                .reduce((inner, outer) -> outer)
                .orElseThrow();
        return test.getClassName() + '#' + test.getMethodName();
    }
}
