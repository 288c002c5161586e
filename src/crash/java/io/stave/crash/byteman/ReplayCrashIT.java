package io.stave.crash.byteman;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.BlobUpload;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.crashtest.CrashTest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the replay of a {@link CrashTest}: which states it checks, and what it makes of a failure. */
@Tag("long")
class ReplayCrashIT extends KitFixture {

    private static final WriteOptions UNSYNCED = WriteOptions.defaults().durability(Durability.OS);
    private static final int BLOB_THRESHOLD = 8000;

    private static CrashTest replay(CrashTest.Workload workload) {
        return CrashTest.of(workload)
                .options(options -> options.blobThreshold(BLOB_THRESHOLD).blobChunkLength(4096))
                .only("replay");
    }

    private static byte[] key(Object name) {
        return name.toString().getBytes(UTF_8);
    }

    private static void allDoneExist(Stave store, List<String> done) {
        done.forEach(id -> assertTrue(store.contains(key(id)), "lost " + id));
    }

    /** A real kill would clear a state that was rebuilt wrongly, so a pass alone proves too little. */
    private void assertAllStatesPassed(Object states) throws IOException {
        assertFinds("^Crash test: \\S+ \\(all " + states + " crash states checked\\)", printed);
        assertNothingIsLeft();
    }

    private static Set<Integer> upTo(int last) {
        return IntStream.rangeClosed(0, last).boxed().collect(Collectors.toSet());
    }

    /** The value of write {@code i}. Every seventh is a blob, and the others fill several segments. */
    private static byte[] value(int i) {
        byte[] value = new byte[i % 7 == 0 ? 2 * BLOB_THRESHOLD : 5000];
        Arrays.fill(value, (byte) i);
        return ByteBuffer.wrap(value).putInt(i).array();
    }

    @Test
    void everyStateIsRebuiltAcrossRollsMergesAndBlobs() throws IOException {
        Set<Integer> seen = new TreeSet<>();
        replay((store, done) -> {
                    for (int i = 1; i <= 150; i++) {
                        store.put(key(i % 5), value(i));
                        done.accept("write " + i);
                        if (i % 60 == 0) {
                            store.merge();
                        }
                    }
                })
                .verify((store, done) -> {
                    int writes = done.size();
                    seen.add(writes);
                    assertEquals(Math.min(writes, 5), store.stats().keys());
                    for (int i = Math.max(1, writes - 4); i <= writes; i++) {
                        assertArrayEquals(value(i), store.get(key(i % 5)));
                    }
                    // No later state may see this.
                    store.put(key("check"), value(0));
                    store.delete(key(0));
                    store.merge();
                });

        assertEquals(upTo(150), seen);
        assertAllStatesPassed(151);
    }

    @Test
    void groupIsCutBetweenWritesButNeverInsideABatch() throws IOException {
        Set<Integer> seen = new TreeSet<>();
        replay((store, done) -> IntStream.range(0, 4)
                        .mapToObj(thread -> CompletableFuture.runAsync(
                                () -> writePairs(store, done, thread), task -> new Thread(task).start()))
                        .toList()
                        .forEach(CompletableFuture::join))
                .powerCuts()
                .verify((store, done) -> {
                    allDoneExist(store, done);
                    assertEquals(0, store.stats().keys() % 2);
                    seen.add((int) store.stats().keys() / 2);
                });

        assertEquals(upTo(100), seen);
        assertAllStatesPassed("\\d+");
    }

    private static void writePairs(Stave store, Consumer<String> done, int thread) {
        IntStream.range(0, 25)
                .mapToObj(i -> thread + "/" + i)
                .map(id -> store.applyAsync(new Batch().put(key(id), key(id)).put(key(id + "/index"), key(id)))
                        .thenRun(() -> done.accept(id)))
                .toList()
                .forEach(CompletableFuture::join);
    }

    @Test
    void writeThatIsNotAwaitedIsFoundEvenIfTheStoreIsFaster() {
        CrashTest test = replay((store, done) -> {
            for (int i = 1; i <= 50; i++) {
                CompletableFuture<Long> write = store.putAsync(key(i), key(i), UNSYNCED);
                if (i != 40) { // a merge of the kit is due after this one
                    write.join();
                }
                for (int spins = 0; spins < 100_000 && !write.isDone(); spins++) {
                    Thread.onSpinWait();
                }
                done.accept(Integer.toString(i));
                write.join();
            }
        });

        assertFinds(
                "(?s)FAILED replay after write 39\\s.*lost 40.*confirmed by a real kill",
                failure(test, ReplayCrashIT::allDoneExist));
    }

    @Test
    void keysExpireAsOfTheCrash() {
        List<Boolean> present = new ArrayList<>();
        replay((store, done) -> {
                    store.put(key("first"), key("loads the classes"));
                    Instant expiry = Instant.now().plusSeconds(3);
                    store.put(key("lease"), key("ada"), UNSYNCED.expiry(expiry));
                    done.accept(expiry.toString());
                })
                .verify((store, done) -> {
                    for (String expiry : done) {
                        awaitTime(Instant.parse(expiry));
                        present.add(store.contains(key("lease")));
                    }
                });

        assertEquals(List.of(false, true), present, "in the baseline, and in the replay");
    }

    private static void awaitTime(Instant time) {
        while (!Instant.now().isAfter(time)) {
            LockSupport.parkUntil(time.toEpochMilli() + 1);
        }
    }

    @Test
    void unfinishedUploadsAreRebuilt() throws IOException {
        replay((store, done) -> {
                    try (BlobUpload upload = store.beginUpload(key("film"))) {
                        for (int chunk = 0; chunk < 3; chunk++) {
                            upload.write(chunk, ByteBuffer.allocate(4096));
                            done.accept("chunk");
                            store.put(key("progress"), key(chunk));
                        }
                        upload.commit();
                    }
                })
                .powerCuts()
                .verify((store, done) -> {
                    Entry film = store.getEntry(key("film"));
                    if (film == null) {
                        assertTrue(done.size() <= store.uploads().get(0).chunks());
                        try (BlobUpload upload =
                                store.resumeUpload(store.uploads().get(0).id())) {
                            upload.write(0, ByteBuffer.wrap(value(1), 0, 4096)); // no later state may see this
                        }
                    } else {
                        assertArrayEquals(new byte[3 * 4096], film.value());
                    }
                });

        assertAllStatesPassed("\\d+");
    }

    private static void chunksExist(Stave store, long count) {
        assertTrue(
                store.contains(key("film"))
                        || count == 0
                        || store.uploads().get(0).chunks() >= count,
                "no chunk");
    }

    @Test
    void progressThatIsSavedOrReportedBeforeItsChunkIsFound() {
        for (boolean reported : new boolean[] {false, true}) {
            CrashTest test = replay((store, done) -> {
                try (BlobUpload upload = store.beginUpload(key("film"))) {
                    upload.write(0, ByteBuffer.allocate(4096));
                    store.put(key("first"), key(1));
                    if (reported) {
                        done.accept("second");
                    } else {
                        store.put(key("second"), key(1));
                    }
                    upload.write(1, ByteBuffer.allocate(4096));
                    upload.commit();
                }
            });
            String failure = failure(
                    test,
                    (store, done) -> chunksExist(store, store.contains(key("second")) || !done.isEmpty() ? 2 : 0));
            assertFinds(reported ? "killed after the call of done" : "killed after the write", failure);
            assertFinds("confirmed by a real kill", failure);
        }
    }

    @Test
    void sleepBeforeAnEarlyReportHidesNothing() {
        CrashTest test = replay((store, done) -> {
            store.put(key("a"), key("1"));
            store.put(key("b"), key("1"));
            var unused = store.putAsync(key("c"), key("1"));
            Thread.sleep(20); // the application's own work
            done.accept("c");
        });
        assertFinds("lost c", failure(test, ReplayCrashIT::allDoneExist));
    }

    @Test
    void checkThatBlocksFailsWithItsStack() {
        CrashTest test = replay((store, done) -> store.put(key("a"), key("1"))).timeout(Duration.ofSeconds(3));
        AtomicBoolean first = new AtomicBoolean(true);
        String failure = failure(test, (store, done) -> {
            if (first.getAndSet(false)) {
                new CountDownLatch(1).await();
            }
        });
        assertFinds("(?s)the check did not return within 15000 ms.*CountDownLatch.await", failure);
    }

    @Test
    void backgroundFsyncHidesNothing() {
        CrashTest test = replay((store, done) -> {
            store.put(key("a"), key("1")); // the kit merges after the first write, but not after the second
            store.put(key("b"), key("1"), UNSYNCED);
            Path path = Path.of(System.getProperty("java.io.tmpdir")).resolveSibling("store");
            // A reader sees only what is fsynced.
            try (var reader = Stave.openReadOnly(path)) {
                while (!reader.contains(key("b"))) {
                    reader.refresh();
                    Thread.yield();
                }
            }
            done.accept("b");
        });

        assertFinds(
                "(?s)FAILED replay power cut at done 1\\s.*lost b.*confirmed by a real kill",
                failure(test.powerCuts(), ReplayCrashIT::allDoneExist));
    }

    @Test
    void mergeOfTheKitHidesNothing() {
        CrashTest test = replay((store, done) -> {
            store.put(key("a"), key("1"), UNSYNCED);
            done.accept("a");
        });

        assertFinds("FAILED replay power cut at done 1", failure(test.powerCuts(), ReplayCrashIT::allDoneExist));
    }

    @Test
    void everyDocumentedWayToSyncCounts() throws IOException {
        replay((store, done) -> {
                    Consumer<Runnable> report = sync -> {
                        String id = UUID.randomUUID().toString();
                        store.put(key(id), key(id), UNSYNCED);
                        sync.run();
                        done.accept(id);
                    };
                    report.accept(store::sync);
                    report.accept(() -> CompletableFuture.runAsync(store::sync).join());
                    report.accept(() -> store.put(key("synced"), key("1")));
                    report.accept(() -> store.put(key("blob"), value(0), UNSYNCED));
                    report.accept(() -> store.delete(key("blob"), UNSYNCED));
                    report.accept(() -> store.checkpoint(Path.of(System.getProperty("java.io.tmpdir"), "copy")));
                    report.accept(() -> {
                        Duration interval = Duration.ofMillis(20);
                        store.put(key("timed"), key("1"), UNSYNCED.durability(Durability.interval(interval)));
                        awaitTime(Instant.now().plus(interval));
                    });
                    report.accept(() -> {
                        long version = store.put(key("followed"), key("1"), UNSYNCED);
                        try (var cursor = store.changes(key("followed")).after(version - 1)) {
                            assertNotNull(cursor.next(Duration.ofMinutes(1)));
                        }
                    });
                    report.accept(store::close);
                })
                .powerCuts()
                .verify(ReplayCrashIT::allDoneExist);

        assertAllStatesPassed("\\d+");
    }

    @Test
    void failureNamesTheLineKeepsTheStoreAndCanBeRepeated() throws IOException {
        CrashTest test = replay((store, done) -> {
            // Pipelined, so that the real kill must cut a group.
            IntStream.range(0, 30)
                    .mapToObj(i -> store.putAsync(key(i), key(i)))
                    .toList()
                    .forEach(CompletableFuture::join);
        });
        CrashTest.Check check = (store, done) -> assertTrue(store.stats().keys() != 25);

        String message = failure(test, check);

        assertFinds(
                "(?s)^FAILED replay after write 25\\s.*killed after the write\\s+at \\S+failureNamesTheLine.*"
                        + "the next write, which is not in the store, began\\s+at \\S+failureNamesTheLine.*"
                        + "confirmed by a real kill.*repeat with: .*['\"]replay after write 25['\"]",
                message);
        assertEquals(1, kept().size());
        assertTrue(message.contains(kept().get(0).toString()), message);
        try (Stave store = Stave.open(kept().get(0).resolve("store"))) {
            assertEquals(25, store.stats().keys());
        }
        assertFinds("^FAILED replay after write 25", failure(test.only("replay after write 25"), check));
    }

    /** Stores each id, and then notes it in a file. */
    private static CrashTest.Workload noting(String file, boolean randomIds) {
        return (store, done) -> {
            Files.writeString(Path.of(file), "");
            for (int i = 0; i < 2; i++) {
                String id = randomIds ? UUID.randomUUID().toString() : "id " + i;
                store.put(key(id), value(0));
                Files.writeString(Path.of(file), id);
            }
        };
    }

    private static CrashTest.Check notedIdExists(String file) {
        return (store, done) -> allDoneExist(store, Files.readAllLines(Path.of(file)));
    }

    @Test
    void failureThatARealKillDoesNotShowIsDismissed() throws IOException {
        String file = directory.resolve("noted").toString();

        replay(noting(file, false)).verify(notedIdExists(file));

        assertFinds("all 3 crash states checked, of which 1 failed in the replay but passed after a real", printed);
        assertNothingIsLeft();
    }

    @Test
    void failureThatARealKillCannotReachIsUnconfirmed() throws IOException {
        String file = directory.resolve("noted").toString();
        CrashTest.Workload workload = noting(file, true);
        CrashTest test = replay((store, done) -> {
            store.put(key("run"), key(UUID.randomUUID()));
            workload.run(store, done);
        });
        CrashTest.Check check = (store, done) -> {
            if (store.contains(key("run"))) {
                notedIdExists(file).run(store, done);
            }
        };

        String message = failure(test, check);

        assertFinds("(?s)^FAILED replay after write 1\\s.*UNCONFIRMED.*replay\\(false\\)", message);
        assertEquals(1, kept().size());
        assertTrue(message.contains(kept().get(0).toString()), message);
    }

    @Test
    void sameContentsWithAnotherListOfOperationsIsUnconfirmed() {
        String file = directory.resolve("noted").toString();
        CrashTest.Workload workload = noting(file, false);
        CrashTest test = replay((store, done) -> {
            done.accept(UUID.randomUUID().toString());
            workload.run(store, done);
        });

        assertFinds("UNCONFIRMED", failure(test, notedIdExists(file)));
    }

    @Test
    void writesToAnotherStoreAreNotReplayed() throws IOException {
        replay((store, done) -> {
                    try (Stave other = Stave.open(Path.of(System.getProperty("java.io.tmpdir"), "other"))) {
                        for (int i = 0; i < 3; i++) {
                            other.apply(new Batch().put(key(i), key(i)).put(key("last"), key(i)));
                            store.put(key(i), key(i));
                            done.accept(Integer.toString(i));
                        }
                    }
                })
                .verify(ReplayCrashIT::allDoneExist);

        assertAllStatesPassed(4);
    }
}
