package io.stave.engine.common;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;

import io.stave.CorruptionException;
import io.stave.DiskRoom;
import io.stave.StoreListener;
import io.stave.engine.support.QuietLog;
import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(QuietLog.class)
class EventDispatcherTest {

    private static final DiskRoom ROOM = new DiskRoom(DiskRoom.Level.LOW, 2, 1);

    private final AtomicInteger delivered = new AtomicInteger();

    @Test
    void eventsAreDroppedIfListenerIsTooSlow() throws InterruptedException {
        CountDownLatch inside = new CountDownLatch(1);
        CountDownLatch release = new CountDownLatch(1);
        EventDispatcher events = new EventDispatcher(
                Path.of("store"),
                new StoreListener() {
                    @Override
                    public void diskRoomChanged(DiskRoom room) {
                        delivered.incrementAndGet();
                        inside.countDown();
                        try {
                            release.await();
                        } catch (InterruptedException e) {
                            throw new IllegalStateException(e);
                        }
                    }
                },
                EngineSettings.DEFAULT);
        events.room(ROOM, null);
        inside.await();
        for (int i = 0; i < EventDispatcher.MAX_QUEUED_EVENTS + 500; i++) {
            events.room(ROOM, null);
        }
        release.countDown();
        events.close();
        assertEquals(1 + EventDispatcher.MAX_QUEUED_EVENTS, delivered.get());
        events.room(ROOM, null);
        assertEquals(1 + EventDispatcher.MAX_QUEUED_EVENTS, delivered.get(), "no event is delivered after close");
    }

    @Test
    void corruptionEventIsSentOncePerLocationUpToALimit() {
        EventDispatcher events = countingCorruption();
        for (int round = 0; round < 2; round++) {
            for (int i = 0; i < 2 * EventDispatcher.MAX_CORRUPT_LOCATIONS; i++) {
                CorruptionException damage = new CorruptionException("7.seg", i, "this", "that");
                assertSame(damage, events.corruption(damage));
            }
        }
        assertEquals(EventDispatcher.MAX_CORRUPT_LOCATIONS, delivered.get());
        events.close();
    }

    @Test
    void corruptionThatFailsAnOpenReachesTheListenerButNotTheLog() {
        AtomicInteger logged = new AtomicInteger();
        Logger log = Logger.getLogger("io.stave");
        log.setFilter(line -> {
            logged.incrementAndGet();
            return false;
        });
        log.setLevel(Level.SEVERE);
        try (EventDispatcher events = countingCorruption()) {
            events.notOpened(null, new CorruptionException("7.seg", 0, "this", "that"));
            assertEquals(1, delivered.get());
            assertEquals(0, logged.get());
            events.corruption(new CorruptionException("8.seg", 0, "this", "that"));
            assertEquals(1, logged.get());
        } finally {
            log.setLevel(Level.OFF);
            log.setFilter(null);
        }
    }

    private EventDispatcher countingCorruption() {
        return new EventDispatcher(
                Path.of("store"),
                new StoreListener() {
                    @Override
                    public void corrupted(CorruptionException damage) {
                        delivered.incrementAndGet();
                    }
                },
                INLINE);
    }
}
