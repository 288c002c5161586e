package io.stave.engine.segments;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.common.KeydirMemory;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.keydir.InPlace;
import io.stave.engine.keydir.Location;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

/** A keydir that is copied into memory while it is used: all of it, or the store hears why not. */
class KeydirWarmupTest {

    private static final int KEYS = 2_000;

    private final KeydirMemory memory = new KeydirMemory(new SimulatedDirectory(), Runnable::run);
    private final List<Throwable> failures = new CopyOnWriteArrayList<>();

    /** One that has two tables in place, of which the second may be spoilt. */
    private CompactKeydir inPlace(boolean spoilt) {
        CompactKeydir keydir = new CompactKeydir(memory);
        Location location = new Location();
        for (int i = 0; i < 2 * KEYS; i++) {
            keydir.put((long) (i % 2) << 56 | (long) i << 32, i, 1, i, 100, 0, location);
        }
        List<ByteBuffer> lent = new ArrayList<>();
        CompactKeydir inPlace = InPlace.of(keydir, memory, lent::add, freed -> {});
        if (spoilt) {
            lent.get(1).putLong(0, ~lent.get(1).getLong(0));
        }
        keydir.close();
        return inPlace;
    }

    @Test
    void copiesAllInTheBackgroundAndSaysWhenItIsDone() {
        try (CompactKeydir keydir = inPlace(false)) {
            KeydirWarmup copy = new KeydirWarmup(keydir, failures::add, false);
            copy.start();
            assertTrue(copy.finish());
            assertFalse(keydir.hasPartsInPlace());
            assertTrue(copy.finish());
            copy.end();
        }
        assertEquals(List.of(), failures);
    }

    @Test
    void copiesAtOnceWhereThereAreNoThreads() {
        try (CompactKeydir keydir = inPlace(false)) {
            new KeydirWarmup(keydir, failures::add, true).start();
            assertFalse(keydir.hasPartsInPlace());
        }
        assertEquals(List.of(), failures);
    }

    /** As if no thread had been there to be had. */
    @Test
    void whoNeedsItDoesItWhereNobodyHasBegun() {
        try (CompactKeydir keydir = inPlace(false)) {
            assertTrue(new KeydirWarmup(keydir, failures::add, false).finish());
            assertFalse(keydir.hasPartsInPlace());
        }
    }

    @Test
    void aPartThatCannotBeReadAnyMoreIsToldAndNotTakenOver() {
        try (CompactKeydir keydir = inPlace(true)) {
            KeydirWarmup copy = new KeydirWarmup(keydir, failures::add, false);
            copy.start();
            assertFalse(copy.finish());
            assertFalse(copy.finish());
            assertTrue(keydir.hasPartsInPlace());
        }
        assertEquals(1, failures.size());
        assertInstanceOf(UncheckedIOException.class, failures.get(0));
    }

    @Test
    void isBrokenOffByTheEnd() {
        try (CompactKeydir keydir = inPlace(false)) {
            KeydirWarmup copy = new KeydirWarmup(keydir, failures::add, false);
            copy.end();
            copy.start();
            assertFalse(copy.finish());
            assertTrue(keydir.hasPartsInPlace());
        }
        assertEquals(List.of(), failures);
    }
}
