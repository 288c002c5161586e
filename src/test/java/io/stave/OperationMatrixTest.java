package io.stave;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Method;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Which view offers which operation. A new operation goes into every view, or gets a reason here. */
class OperationMatrixTest {

    private static final List<Class<?>> WRITABLE =
            List.of(Stave.class, KeySpace.class, TypedStave.class, TransactionTable.class);
    private static final List<Class<?>> READ_ONLY =
            List.of(ReadOnlyStave.class, Snapshot.class, KeySpaceReader.class, TypedReader.class);

    private static final List<String> READS =
            List.of("get", "getAll", "getEntry", "contains", "range", "prefix", "openReader");
    private static final List<String> WRITES = List.of(
            "put",
            "putIfAbsent",
            "compareAndSet",
            "delete",
            "deleteByVersion",
            "update",
            "increment",
            "setExpiry",
            "deleteRange",
            "deletePrefix",
            "dropRange",
            "dropPrefix",
            "drop",
            "openWriter",
            "putStream",
            "putAsync");

    private static final Map<String, List<String>> GAPS = Map.of(
            "a codec needs the whole value; stream through the key space",
            List.of(
                    "TypedStave.openReader",
                    "TypedStave.openWriter",
                    "TypedStave.putStream",
                    "TypedReader.openReader",
                    "TransactionTable.openReader"),
            "a transaction keeps its values on the heap",
            List.of("TransactionTable.openWriter", "TransactionTable.putStream"),
            "a transaction validates all its reads, so it needs no versions",
            List.of("TransactionTable.compareAndSet", "TransactionTable.deleteByVersion"),
            "a transaction waits once, at its commit",
            List.of("TransactionTable.putAsync"),
            "applyAsync takes a batch, which accepts key spaces and typed tables",
            List.of("KeySpace.putAsync", "TypedStave.putAsync"),
            "too easy to call by mistake; deleteRange(null, null) does it",
            List.of("Stave.drop"));

    private static final WriteOptions SYNC = WriteOptions.defaults().durability(Durability.SYNC);
    private static final byte[] KEY = Codec.STRING.encode("a");

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final Options options = Options.defaults()
            .durability(Durability.OS)
            .mergePolicy(MergePolicy.manual())
            .segmentLength(1 << 14)
            .blobThreshold(1000)
            .blobChunkLength(512);
    private final Stave store = Engine.open(disk, options, INLINE);

    @AfterEach
    void close() {
        store.close();
    }

    private static String operation(Method method) {
        List<Class<?>> parameters = List.of(method.getParameterTypes());
        if (method.getName().equals("delete") && parameters.contains(long.class)) {
            return "deleteByVersion";
        }
        return parameters.contains(InputStream.class) ? "putStream" : method.getName();
    }

    @Test
    void everyViewHasEveryOperationExceptForTheListedGaps() {
        Set<String> missing = new TreeSet<>();
        for (Class<?> view :
                Stream.concat(WRITABLE.stream(), READ_ONLY.stream()).toList()) {
            List<String> expected = new ArrayList<>(READS);
            expected.addAll(WRITABLE.contains(view) ? WRITES : List.of());
            Stream.of(view.getMethods()).map(OperationMatrixTest::operation).forEach(expected::remove);
            expected.forEach(operation -> missing.add(view.getSimpleName() + "." + operation));
        }
        assertEquals(new TreeSet<>(GAPS.values().stream().flatMap(List::stream).toList()), missing);
    }

    /** In a transaction, options only set an expiry. */
    @Test
    void everyImmediateWriteAcceptsOptions() throws NoSuchMethodException {
        for (Class<?> view : List.of(Stave.class, KeySpace.class, TypedStave.class)) {
            for (Method method : view.getMethods()) {
                List<Class<?>> parameters = new ArrayList<>(List.of(method.getParameterTypes()));
                if (WRITES.contains(operation(method)) && !parameters.contains(WriteOptions.class)) {
                    parameters.add(WriteOptions.class);
                    view.getMethod(method.getName(), parameters.toArray(Class<?>[]::new));
                }
            }
        }
    }

    private static TypedStave<String, Long> table(KeySpace space) {
        return space.typed(Codec.STRING, Codec.LONG);
    }

    static Stream<Named<Consumer<KeySpace>>> deletes() {
        return Stream.of(
                Named.of(
                        "by version",
                        space -> space.delete(KEY, space.getEntry(KEY).version(), SYNC)),
                Named.of("expiry", space -> space.setExpiry(KEY, Instant.EPOCH, SYNC)),
                Named.of("range", space -> space.deleteRange(KEY, null, SYNC)),
                Named.of("prefix", space -> space.deletePrefix(KEY, SYNC)),
                Named.of("drop", space -> space.drop(SYNC)),
                Named.of("drop a range", space -> space.dropRange(KEY, null, SYNC)),
                Named.of("drop a prefix", space -> space.dropPrefix(KEY, SYNC)),
                Named.of("typed drop", space -> table(space).drop(SYNC)),
                Named.of("typed drop of a range", space -> table(space).dropRange(null, "b", SYNC)),
                Named.of("typed drop of a prefix", space -> table(space).dropPrefix("a", SYNC)),
                Named.of("typed drop of a component", space -> table(space).dropPrefix("a", Codec.STRING, SYNC)),
                Named.of("typed", space -> table(space).delete("a", SYNC)),
                Named.of(
                        "typed by version",
                        space -> table(space).delete("a", space.getEntry(KEY).version(), SYNC)),
                Named.of("typed expiry", space -> table(space).setExpiry("a", Instant.EPOCH, SYNC)),
                Named.of("typed range", space -> table(space).deleteRange(null, "b", SYNC)),
                Named.of("typed prefix", space -> table(space).deletePrefix("a", SYNC)),
                Named.of("typed component", space -> table(space).deletePrefix("a", Codec.STRING, SYNC)));
    }

    @ParameterizedTest
    @MethodSource("deletes")
    void deleteStaysInItsSpaceAndHasItsOwnDurability(Consumer<KeySpace> delete) {
        for (String name : List.of("r", "s", "t")) {
            store.space(name).putIfAbsent(KEY, Codec.LONG.encode(1L), SYNC);
        }
        assertEquals(Stave.NO_VERSION, store.space("s").putIfAbsent(KEY, KEY));
        delete.accept(store.space("s"));
        try (Stave recovered = Engine.open(disk.afterCrash(CrashState.syncedOnly()), options, INLINE)) {
            assertEquals(List.of("r", "t"), recovered.spaces());
        }
    }

    @Test
    void everyViewStreamsItsOwnValue() throws IOException {
        KeySpace space = store.space("files");
        byte[] file = new byte[5000];
        new Random(1).nextBytes(file);
        space.put(KEY, new ByteArrayInputStream(file));
        assertArrayEquals(file, readAll(space));
        assertArrayEquals(file, store.transaction(tx -> readAll(space.in(tx))));
        try (Snapshot snapshot = store.snapshot()) {
            assertArrayEquals(file, readAll(space.in(snapshot)));
            for (int i = 0; i < 100; i++) {
                store.put(KEY, new byte[500]);
            }
            store.merge();
            space.put(KEY, KEY);
            assertArrayEquals(file, readAll(space.in(snapshot)));
            assertNull(snapshot.openReader(KEY));
        }
        assertArrayEquals(KEY, readAll(space));
    }

    private static byte[] readAll(KeySpaceReader space) {
        try (BlobReader reader = space.openReader(KEY)) {
            return reader.stream().readAllBytes();
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    @Test
    void spacesAreListedWithOneKeyReadEachAndOtherKeysAreIgnored() {
        List<String> names = List.of("a", "a\u0001", "ab", "\u00e9");
        for (String name : names) {
            for (byte i = 0; i < 20; i++) {
                store.space(name).put(Arrays.copyOf(KEY, i), KEY);
            }
        }
        store.space("emptied").put(KEY, KEY);
        store.space("emptied").deleteRange(null, null);
        List<byte[]> outside = List.of(KEY, new byte[] {'z'}, new byte[] {(byte) 0xff, 0, 1});
        outside.forEach(key -> store.put(key, KEY));
        store.put(new byte[] {0, 'a', 0}, KEY);

        long before = store.stats().operations().hits();
        assertEquals(names, store.spaces());
        assertEquals(names.size() + outside.size(), store.stats().operations().hits() - before);
        try (Snapshot snapshot = store.snapshot()) {
            store.space("later").put(KEY, KEY);
            assertEquals(names, snapshot.spaces());
        }
    }
}
