package io.stave.engine.enumeration;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.engine.Engine;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Operation;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.TestClock;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;

/**
 * A corruption that no crash can cause: a changed byte in data that was synced and marked as synced. Recovery must
 * reject it without modifying anything, rather than truncate it like a torn write (I4, I10).
 *
 * @param file an unsealed segment
 * @param offset the offset of the byte
 */
record SyncedByteCorruption(String file, int offset) {

    /** Bytes to corrupt per segment. */
    private static final int TRIED = 2;

    private static final Set<String> LOCK_FILES = Set.of("LOCK", "OWNER");

    /** Returns corruptions for each segment that has synced data. */
    static List<SyncedByteCorruption> to(SimulatedDirectory left, long seed) {
        List<SyncedByteCorruption> damages = new ArrayList<>();
        SplittableRandom random = new SplittableRandom(seed);
        SimulatedDirectory directory = left.afterCrash(CrashState.everything());
        try {
            if (!directory.exists(ManifestFile.NAME)) {
                return damages;
            }
            Manifest manifest = ManifestFile.read(directory);
            for (ListedSegment segment : manifest.segments()) {
                if (!segment.isSealed()) {
                    long synced = synced(directory, manifest, segment);
                    for (int i = 0; synced > 0 && i < TRIED; i++) {
                        damages.add(new SyncedByteCorruption(
                                SegmentNames.segment(segment.id()), random.nextInt((int) synced)));
                    }
                }
            }
        } catch (IOException e) {
            throw new AssertionError(e);
        }
        return damages;
    }

    /** Returns the segment's synced length, according to its own contents or the MANIFEST. */
    private static long synced(SimulatedDirectory directory, Manifest manifest, ListedSegment segment)
            throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
            SegmentHeader header = SegmentHeader.read(file, manifest.storeId(), segment.id());
            long found = new SegmentScanner()
                    .scan(file, header, file.length(), true, record -> {})
                    .synced();
            return Math.max(found, segment.length());
        }
    }

    /** Parses the output of {@code toString}. */
    static SyncedByteCorruption parse(String text) {
        int at = text.indexOf('@');
        return new SyncedByteCorruption(text.substring(0, at), Integer.parseInt(text.substring(at + 1)));
    }

    /** Returns a copy of the disk with this corruption applied. */
    SimulatedDirectory done(SimulatedDirectory left) {
        SimulatedDirectory damaged = left.afterCrash(CrashState.everything());
        try {
            byte[] content = damaged.content(file);
            content[offset] ^= 1;
            damaged.damage(file, content);
        } catch (IOException e) {
            throw new AssertionError(e);
        }
        return damaged;
    }

    /** Asserts that opening the corrupted directory fails. */
    static void checkOutcome(SimulatedDirectory damaged, long now) {
        assertThrows(
                CorruptionException.class,
                () -> Engine.open(damaged, ScriptedStore.OPTIONS.clock(new TestClock(now)), INLINE));
        for (Operation operation : damaged.log()) {
            assertTrue(LOCK_FILES.contains(operation.name()), () -> "a failed open modified the store: " + operation);
        }
    }

    @Override
    public String toString() {
        return file + "@" + offset;
    }
}
