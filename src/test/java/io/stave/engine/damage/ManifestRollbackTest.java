package io.stave.engine.damage;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;

import io.stave.CorruptionException;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.engine.Engine;
import io.stave.engine.damage.DamageChecker.Verdict;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.support.Silence;
import java.util.Objects;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Tests that an open rejects a valid but stale MANIFEST next to newer files (I16). */
class ManifestRollbackTest {

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    private static DamagedStore rolledBack(StoreImage image, int when) {
        byte[] older = image.earlier().get(when).get("MANIFEST");
        return new DamagedStore(image).rollBack("MANIFEST of time " + when, Objects.requireNonNull(older));
    }

    private static CorruptionException refusal(DamagedStore store) {
        assertEquals(Verdict.REFUSED, new DamageChecker(store).write(true));
        try (Stave open = Engine.open(store.disk(), StoreImageBuilder.OPTIONS, INLINE)) {
            throw new AssertionError("the open succeeded: " + open.recoveryReport());
        } catch (StaveException e) {
            return assertInstanceOf(CorruptionException.class, e);
        }
    }

    /** Each close releases the reserved ids, so files created later exceed the older MANIFEST's ceiling. */
    @Test
    void openRejectsManifestRolledBackToEarlierCleanClose() {
        StoreImage image = new StoreImageBuilder()
                .open()
                .put(0, 9)
                .close()
                .remember()
                .open()
                .put(1, 9)
                .close()
                .end("two sessions");
        CorruptionException e = refusal(rolledBack(image, 0));
        assertEquals("MANIFEST", e.file());
        assertEquals("a manifest that covers " + SegmentNames.segment(2), e.expected());
        assertEquals("an older one, such as that of a backup", e.actual());
    }

    @Test
    void openRejectsManifestRolledBackToStoreCreation() {
        StoreImage image = new StoreImageBuilder()
                .open()
                .close()
                .remember()
                .open()
                .put(0, 9)
                .close()
                .end("a new store");
        assertEquals("MANIFEST", refusal(rolledBack(image, 0)).file());
    }

    @Test
    void openRejectsManifestRolledBackToBeforeAMerge() {
        StoreImage image = new StoreImageBuilder()
                .open()
                .put(0, 9)
                .put(0, 10)
                .close()
                .open()
                .put(1, 9)
                .put(1, 9)
                .remember()
                .merge()
                .close()
                .end("merged");
        CorruptionException e = refusal(rolledBack(image, 0));
        assertEquals("MANIFEST", e.file());
        assertEquals("an older one, such as that of a backup", e.actual());
    }

    @Test
    void openRejectsManifestRolledBackWithinOneRun() {
        StoreImage image = new StoreImageBuilder()
                .open()
                .put(0, 2000)
                .remember()
                .put(1, 2000)
                .put(2, 2000)
                .put(3, 2000)
                .close()
                .end("one session");
        assertEquals("MANIFEST", refusal(rolledBack(image, 0)).file());
    }

    /** No valid log has sequences above the ceiling. */
    @Test
    void openRejectsManifestWhoseSequenceLimitIsBelowTheLog() {
        StoreImage image = new StoreImageBuilder()
                .open()
                .put(0, 9)
                .remember()
                .skipVersions()
                .put(1, 9)
                .put(2, 9)
                .put(3, 9)
                .put(4, 9)
                .crash()
                .end("many versions");
        CorruptionException e = refusal(rolledBack(image, 0));
        assertEquals("MANIFEST", e.file());
        long newest = Objects.requireNonNull(image.contents().get(4)).version();
        String holds = ", which " + SegmentNames.segment(1) + " holds";
        assertEquals("a manifest that reserved version " + newest + holds, e.expected());
    }
}
