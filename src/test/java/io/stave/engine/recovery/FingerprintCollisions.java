package io.stave.engine.recovery;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Keydir;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.RecoveryReport;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.segments.HintBuilder;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Scenarios for a store in which all keys share one fingerprint. They must run with a {@link KeyHash} that is patched
 * to that effect.
 */
public final class FingerprintCollisions {

    private static final Options OPTIONS = Options.defaults()
            .segmentLength(4096)
            .mergePolicy(MergePolicy.manual())
            .keydir(Keydir.CHRONICLE);

    private final Map<String, String> expected = new TreeMap<>();
    private SimulatedDirectory directory = new SimulatedDirectory();

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private void put(Stave store, String key, String value) {
        store.put(bytes(key), bytes(value));
        expected.put(key, value);
    }

    private void delete(Stave store, String key) {
        store.delete(bytes(key));
        expected.remove(key);
    }

    private void verify(Stave store) {
        expected.forEach((key, value) -> assertArrayEquals(bytes(value), store.get(bytes(key)), key));
        assertNull(store.get(bytes("deleted")));
        assertEquals(expected.size(), store.stats().keys());
        Set<String> keys = new TreeSet<>();
        try (Snapshot snapshot = store.snapshot()) {
            snapshot.keysInDiskOrder()
                    .forEachRemaining(key -> assertTrue(keys.add(new String(key, StandardCharsets.UTF_8))));
        }
        assertEquals(expected.keySet(), keys);
    }

    private RecoveryReport reopen() throws IOException {
        again();
        return open();
    }

    /** Copies the directory, which was closed with the store. */
    private void again() {
        directory = directory.afterCrash(CrashState.everything());
    }

    private RecoveryReport open() throws IOException {
        try (Stave store = Engine.open(directory, OPTIONS, INLINE)) {
            verify(store);
            return store.recoveryReport();
        }
    }

    /** Called by reflection. */
    public static void live() throws IOException, BadHintException {
        new FingerprintCollisions().run();
    }

    private void run() throws IOException, BadHintException {
        try (Stave store = Engine.open(directory, OPTIONS, INLINE)) {
            for (int i = 0; i < 60; i++) {
                put(store, "key " + i % 20, "value " + i + ".".repeat(200));
            }
            put(store, "deleted", "");
            delete(store, "deleted");
            verify(store);
        }
        RecoveryReport sealed = reopen();
        assertTrue(sealed.segmentsFromHints() > 2, sealed::describe);
        assertEquals(0, sealed.segmentsScanned());
        again();
        try (Stave store = Engine.open(directory, OPTIONS, INLINE)) {
            store.merge();
            verify(store);
        }
        RecoveryReport merged = reopen();
        assertTrue(merged.segmentsFromHints() > 0, merged::describe);
        assertEquals(0, merged.segmentsScanned());

        makeHintsByFingerprints();
        RecoveryReport old = reopen();
        assertTrue(old.segmentsScanned() > 0, old::describe);
        assertTrue(old.hintsRejected().isEmpty(), old::describe);
        assertEquals(0, reopen().segmentsScanned());
    }

    /** Builds hints like older releases, which identified keys by fingerprint only. */
    private void makeHintsByFingerprints() throws IOException, BadHintException {
        again();
        Manifest manifest = ManifestFile.read(directory);
        KeyHash hash = new KeyHash(manifest.secret().first(), manifest.secret().second());
        assertFalse(manifest.segments().isEmpty());
        for (ListedSegment segment : manifest.segments()) {
            new HintBuilder(directory, hash).build(segment);
            try (HintReader hint =
                    HintReader.open(directory, segment.storeId(), segment.id(), segment.length(), segment.digest())) {
                assertEquals(1, hint.entries(), "all keys have one fingerprint");
            }
        }
    }
}
