package io.stave.engine;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Compression;
import io.stave.CorruptionException;
import io.stave.Options;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.io.ChildJvm;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Method;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A class whose initializer overflows the stack can never be used again. So no call may run an initializer, of the
 * store or the JDK, before it has checked the stack, and what it checks for must be enough. The JVM's log shows the
 * former even where an overflow happens not to strike.
 */
@ExtendWith(QuietLog.class)
class FirstCallsTest {

    /** A class without an initializer has "(no method)" after its name. */
    private static final Pattern INITIALIZER = Pattern.compile("Initializing '([^']+)'(?! ?\\(no method\\))");

    @TempDir
    Path directory;

    @Test
    @Tag("long")
    void newStoreInitializesNothingBeforeItChecksTheStack() throws Exception {
        check("write");
    }

    @ParameterizedTest
    @ValueSource(strings = {"write", "continue", "read"})
    @Tag("long")
    void existingStoreInitializesNothingBeforeItChecksTheStack(String mode) throws Exception {
        fill();
        if (mode.equals("read")) {
            damage();
        }
        check(mode);
    }

    @Test
    @Tag("long")
    void flightRecorderEventsAreNotInitializedBeforeThatEither() throws Exception {
        fill();
        check("read", "-XX:StartFlightRecording=disk=false");
    }

    /** Also covers the lambdas and method handles that a call links before its check. */
    @Test
    @Tag("long")
    void overflowAnywhereInAFirstCallBreaksNoLaterOne() throws Exception {
        check("overflow", "-XX:MaxJavaStackTraceDepth=8");
    }

    /** Otherwise the application's first wait on a condition or latch deoptimizes all code that locks. */
    @Test
    @Tag("long")
    void openLoadsTwoKindsOfLockQueueNodes() throws Exception {
        String log = check("write");
        String open = log.substring(0, log.indexOf(FirstCalls.BEGIN));
        assertTrue(open.contains("AbstractQueuedSynchronizer$ExclusiveNode'"));
        assertTrue(open.contains("AbstractQueuedSynchronizer$SharedNode'"));
    }

    @ParameterizedTest
    @ValueSource(classes = {Stave.class, Snapshot.class})
    void programMakesEveryCall(Class<?> api) throws IOException {
        try (InputStream in = FirstCalls.class.getResourceAsStream("FirstCalls.class")) {
            String constants = new String(in.readAllBytes(), ISO_8859_1);
            for (Method method : api.getMethods()) {
                assertTrue(constants.contains((char) method.getName().length() + method.getName()), method::toString);
            }
        }
    }

    private void fill() throws IOException {
        Path path = directory.resolve("store");
        byte[] text = "a value that is easy to compress. ".repeat(10).getBytes(ISO_8859_1);
        try (Stave store = Stave.open(path, Options.defaults().compression(Compression.ZSTD))) {
            Batch batch = new Batch().put(FirstCalls.COMPRESSED, text);
            for (int i = 0; i < 4000; i++) {
                batch.put(new byte[] {7, (byte) (i >> 8), (byte) i}, text);
            }
            store.apply(batch);
            store.merge();
            assertTrue(store.stats().space().liveBytes() < 1000L * text.length);
        }
        try (Stave store = Stave.open(path, Options.defaults().blobThreshold(FirstCalls.BLOB_LENGTH - 1))) {
            store.put(FirstCalls.PLAIN, text);
            store.put(FirstCalls.BLOB, new byte[FirstCalls.BLOB_LENGTH]);
            store.put(FirstCalls.EXPIRING, text, WriteOptions.defaults().timeToLive(Duration.ofDays(1)));
            store.put(FirstCalls.LONG, new byte[5000]);
            store.put(FirstCalls.DAMAGED, "intact".getBytes(ISO_8859_1));
        }
    }

    private void damage() throws IOException {
        Path path = directory.resolve("store");
        try (DirectoryStream<Path> segments = Files.newDirectoryStream(path, "*.seg")) {
            for (Path segment : segments) {
                Files.writeString(
                        segment, Files.readString(segment, ISO_8859_1).replace("intact", "broken"), ISO_8859_1);
            }
        }
        try (Stave store = Stave.open(path)) {
            assertThrows(CorruptionException.class, () -> store.get(FirstCalls.DAMAGED));
        }
    }

    /** Returns the JVM's log. */
    private String check(String mode, String... flags) throws Exception {
        List<String> command = new ArrayList<>(List.of(flags));
        command.add(0, ChildJvm.thisJava().resolve("bin/java").toString());
        command.addAll(List.of(
                "-XX:TieredStopAtLevel=1",
                "-Xlog:class+init=info:stdout:tid",
                "-cp",
                System.getProperty("java.class.path"),
                FirstCalls.class.getName(),
                directory.toString(),
                mode));
        ChildJvm.Outcome outcome = ChildJvm.run(command);
        List<String> unchecked = uncheckedInitializers(outcome.out());
        assertEquals(0, outcome.exit(), () -> unchecked + "\n" + outcome.err());
        assertEquals(
                List.of(),
                unchecked,
                "call StackGuard.ensureRoom first, or, on a hot path, add the class to EagerInitialization");
        return outcome.out();
    }

    private static List<String> uncheckedInitializers(String log) {
        Matcher caller = Pattern.compile("\\[(\\d+) *\\][^\\n]* Initializing '[^']*FirstCalls\\$Caller'")
                .matcher(log);
        assertTrue(caller.find(), "the JVM's log has another format");
        Pattern ofCaller = Pattern.compile("\\[" + caller.group(1) + " *\\]");
        List<String> unchecked = new ArrayList<>();
        int initializers = 0;
        String call = null;
        for (String line : log.lines().toList()) {
            Matcher initializer = INITIALIZER.matcher(line);
            if (line.startsWith(FirstCalls.BEGIN)) {
                call = line.substring(FirstCalls.BEGIN.length());
            } else if (line.equals(FirstCalls.END)) {
                call = null;
            } else if (ofCaller.matcher(line).lookingAt() && initializer.find()) {
                initializers++;
                // A hidden class that fails is generated anew by the next call.
                if (call != null && !initializer.group(1).contains("0x")) {
                    unchecked.add(call + ": " + initializer.group(1));
                }
            }
        }
        assertTrue(initializers > 0, "the JVM's log has another format");
        return unchecked;
    }
}
