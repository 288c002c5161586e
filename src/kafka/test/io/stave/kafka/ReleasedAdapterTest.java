package io.stave.kafka;

import static io.stave.kafka.SampleState.CHANGELOG;
import static io.stave.kafka.SampleState.CHANGELOG_OFFSET;
import static io.stave.kafka.SampleState.INPUT;
import static io.stave.kafka.SampleState.INPUT_OFFSET;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;

import io.stave.Options;
import io.stave.Stave;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.query.Position;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Tests that applications survive an upgrade of the adapter: its API, and the {@link SampleState} of every release. A
 * store without a changelog cannot be restored, so the adapter must not discard what an earlier release has written.
 */
class ReleasedAdapterTest {
    private static final Path RELEASED = Path.of("src/test/resources/released");

    @TempDir
    Path directory;

    static List<Path> archives() throws IOException {
        try (Stream<Path> files = Files.walk(RELEASED)) {
            return files.filter(file -> file.getFileName().toString().matches("kafka-.*\\.zip"))
                    .sorted()
                    .toList();
        }
    }

    /** The library's test classes are not on this module's class path, so the check runs from its source. */
    @Test
    void apiIsCompatibleWithTheLastRelease() throws Exception {
        Process check = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:TieredStopAtLevel=1",
                        "-cp",
                        System.getProperty("java.class.path"),
                        "src/test/java/io/stave/released/PublicApi.java",
                        RELEASED.resolve("kafka-api.txt").toString())
                .redirectErrorStream(true)
                .start();
        String output = new String(check.getInputStream().readAllBytes(), UTF_8);

        assertEquals(0, check.waitFor(), output);
    }

    @ParameterizedTest
    @MethodSource("archives")
    void stateIsReadableWritableAndMergeable(Path archive) throws IOException {
        boolean killed = unpack(archive);
        try (TestTask task = new TestTask(directory)) {
            for (SampleState sample : SampleState.all()) {
                StateStore store = sample.open(task);
                assertEquals(CHANGELOG_OFFSET, store.committedOffset(CHANGELOG), sample.name());
                assertEquals(
                        Position.emptyPosition().withComponent(INPUT.topic(), INPUT.partition(), INPUT_OFFSET),
                        store.getPosition());
                assertEquals(entries(sample, killed), sample.entries(store), sample.name());
                sample.put(store, "written", 22_000, "6");
                store.commit(Map.of(CHANGELOG, CHANGELOG_OFFSET + 1));
            }
        }
        // The adapter merges only large stores. Expiry is in stream time, so the real clock would drop every window.
        Options options = Options.defaults().clock(InstantSource.fixed(Instant.EPOCH));
        for (SampleState sample : SampleState.all()) {
            try (Stave stave = Stave.open(new StoreFiles(directory, sample.name()).directory(), options)) {
                assertFalse(stave.merge().isEmpty());
            }
        }
        try (TestTask task = new TestTask(directory)) {
            for (SampleState sample : SampleState.all()) {
                StateStore store = sample.open(task);
                List<String> expected = entries(sample, killed);
                expected.add(entry(sample, "written", 22_000, "6"));
                assertEquals(expected, sample.entries(store), sample.name());
                assertEquals(CHANGELOG_OFFSET + 1, store.committedOffset(CHANGELOG), sample.name());
            }
        }
    }

    @ParameterizedTest
    @MethodSource("archives")
    void exactlyOnceKeepsOnlyCleanlyClosedState(Path archive) throws IOException {
        boolean killed = unpack(archive);
        SampleState sample = SampleState.all().get(0);
        try (TestTask task = new TestTask(directory, TestTask.EXACTLY_ONCE)) {
            StateStore store = sample.open(task);
            if (killed) {
                assertNull(store.committedOffset(CHANGELOG));
                assertEquals(List.of(), sample.entries(store));
            } else {
                assertEquals(CHANGELOG_OFFSET, store.committedOffset(CHANGELOG));
                assertEquals(entries(sample, false), sample.entries(store));
            }
        }
    }

    /** Release 0.6 left RocksDB's copy next to such a store, which therefore does not mean that RocksDB ran later. */
    @Test
    void storeOfRelease06WithoutAChangelogIsKeptNextToRocksDb() throws IOException {
        ByteArrayOutputStream version1 = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(version1);
                Stave stave = Stave.open(directory.resolve("store@stave"))) {
            out.writeByte(1);
            out.writeUTF("window/PLAIN");
            out.writeBoolean(true);
            out.writeLong(-1);
            out.writeInt(0);
            out.writeInt(0);
            stave.put(Layout.checkpointKey(), version1.toByteArray());
            stave.put(Layout.window(TestTask.key("a"), 1, 0), TestTask.bytes("a"));
            stave.put(Layout.window(TestTask.key("a\0"), 1, 0), TestTask.bytes("b"));
        }
        Files.createDirectories(directory.resolve("store"));
        for (int run = 0; run < 2; run++) {
            try (TestTask task = new TestTask(directory)) {
                StaveWindowStore store = (StaveWindowStore) task.windows("store", 100);
                assertEquals(List.of("b", "a"), TestTask.values(store.all()));
                assertFalse(store.storage().keyShape().contiguous());
            }
        }
    }

    /** Returns what an archived store contains. */
    private static List<String> entries(SampleState sample, boolean killed) {
        boolean duplicates = sample.kind() == SampleState.Kind.WINDOW_DUPLICATES;
        List<String> entries = new ArrayList<>();
        if (duplicates) {
            entries.add(entry(sample, "a", 20_000, "1"));
        }
        entries.add(entry(sample, "a", 20_000, "2"));
        entries.add(entry(sample, "b", 21_000, "3"));
        if (duplicates) { // such a store ignores deletes
            entries.add(entry(sample, "deleted", 21_000, "4"));
        }
        if (sample.kind() == SampleState.Kind.KEY_VALUE) { // has no retention
            entries.add(entry(sample, "expired", 1_000, "0"));
        }
        if (killed) {
            entries.add(entry(sample, "uncommitted", 21_000, "5"));
        }
        return entries;
    }

    private static String entry(SampleState sample, String key, long time, String value) {
        return switch (sample.kind()) {
            case KEY_VALUE -> key + "=" + value;
            case WINDOW, WINDOW_DUPLICATES -> key + "@" + time + "-" + (time + 100) + "=" + value;
            case SESSION -> key + "@" + time + "-" + (time + 50) + "=" + value;
        };
    }

    /** Returns whether a killed process left this state. */
    private boolean unpack(Path archive) throws IOException {
        try (ZipInputStream files = new ZipInputStream(Files.newInputStream(archive))) {
            for (ZipEntry file = files.getNextEntry(); file != null; file = files.getNextEntry()) {
                Path target = directory.resolve(file.getName());
                if (!file.isDirectory()) {
                    Files.createDirectories(target.getParent());
                    Files.copy(files, target);
                }
            }
        }
        return archive.endsWith("kafka-killed.zip");
    }
}
