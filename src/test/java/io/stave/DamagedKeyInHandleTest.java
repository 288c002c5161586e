package io.stave;

import static io.stave.engine.support.TestSettings.THREADED;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/** A handle writes a key whose record is damaged, without reading it. */
@ExtendWith(QuietLog.class)
class DamagedKeyInHandleTest {

    private static final byte[] KEY = {1};
    private static final byte[] OWN = {2};
    private static final byte[] OTHER = {3};

    private final Options options = Options.defaults().mergePolicy(MergePolicy.manual());
    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final GateDirectory directory = new GateDirectory(disk);
    private final Stave store = Engine.open(directory, options, THREADED);

    @BeforeEach
    void damage() throws IOException {
        store.put(KEY, "intact".getBytes(ISO_8859_1));
        for (String name : disk.list()) {
            String content = GateDirectory.segment(name) ? new String(disk.content(name), ISO_8859_1) : "";
            if (content.contains("intact")) {
                disk.damage(name, content.replace("intact", "broken").getBytes(ISO_8859_1));
            }
        }
        assertThrows(CorruptionException.class, () -> store.get(KEY));
    }

    @AfterEach
    void close() {
        store.close();
    }

    @ParameterizedTest
    @EnumSource
    void putOverwritesIt(Isolation isolation) {
        try (TransactionHandle tx = store.begin(isolation)) {
            store.put(OTHER, OTHER);
            tx.put(KEY, OWN);
            tx.commit();
        }
        assertArrayEquals(OWN, store.get(KEY));
    }

    @ParameterizedTest
    @EnumSource
    void deleteRemovesIt(Isolation isolation) {
        try (TransactionHandle tx = store.begin(isolation)) {
            tx.delete(KEY);
            tx.commit();
        }
        assertNull(store.get(KEY));
    }

    static Stream<Named<Consumer<Stave>>> otherWrites() {
        return Stream.of(
                Named.of("put", store -> store.put(KEY, OTHER)),
                Named.of("delete", store -> store.delete(KEY)),
                Named.of("drop", store -> store.dropRange(KEY, OWN)));
    }

    @ParameterizedTest
    @MethodSource("otherWrites")
    void otherWriteOfItIsAConflict(Consumer<Stave> write) {
        try (TransactionHandle tx = store.begin(Isolation.SNAPSHOT)) {
            tx.put(KEY, OWN);
            write.accept(store);
            assertThrows(TransactionConflictException.class, tx::commit);
        }
    }

    @Test
    void pendingWriteOfItIsAConflict() throws Exception {
        TransactionHandle tx = store.begin(Isolation.SNAPSHOT);
        tx.put(KEY, OWN);
        Gate fsync = directory.hold(FileOp.FORCE, GateDirectory::segment);
        CompletableFuture<Long> pending = store.putAsync(KEY, OTHER);
        Background<Boolean> commit;
        try {
            fsync.awaitArrivals(1);
            commit = Background.start(() -> assertThrows(TransactionConflictException.class, tx::commit))
                    .awaitWaiting();
        } finally {
            directory.open(fsync);
        }
        commit.join();
        pending.join();
        assertArrayEquals(OTHER, store.get(KEY));
    }
}
