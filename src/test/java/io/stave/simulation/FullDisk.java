package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.SegmentStats;
import io.stave.StaveException;
import io.stave.StoreFullException;
import io.stave.simulation.KeyUniverse.Span;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;

/** Fills a small disk, and takes one of the documented ways out. */
final class FullDisk {

    private static final int SMALL_VALUE = 100;

    private final Simulation run;
    private final Dice dice;
    private final int keys;

    FullDisk(Simulation run, Dice dice) {
        this.run = run;
        this.dice = dice;
        this.keys = run.keys.count();
    }

    void fillAndEmpty() {
        if (!run.host.hasSmallDisk()) {
            return;
        }
        run.promises.endFaultsAndViews(dice);
        run.reader.close();
        long excess = run.configuration.isLimited() && dice.oneIn(2) ? dice.of(300_000, 600_000, 2_000_000) : 0;
        if (excess > 0) {
            run.host.limit.raise(excess, dice);
        }
        boolean full = fill(run.configuration.volumeBytes() + excess);
        if (excess > 0) {
            run.host.limit.lower(excess, dice);
        }
        String reason = full ? run.host.faults.disturbance() : "a disk that did not fill";
        run.ledger.makeUnless(reason, Check.FULL_DISK, () -> empty(excess > 0));
    }

    /** Returns whether a write was refused. Some runs begin with a batch that exceeds the store's reserve. */
    private boolean fill(long bytes) {
        byte[] value = new byte[(int) bytes / keys / dice.of(1, 1, 2)];
        int next = dice.oneIn(3) ? keys / dice.of(3, 5) : 0;
        if (next > 0) {
            apply(puts(0, next, value));
        }
        boolean asynchronous = dice.oneIn(2);
        for (int step = Math.max(1, keys / 40); next < 2 * keys; next += step) {
            List<Effect> puts = puts(next, next + step, value);
            if (asynchronous ? isRefusedAsynchronously(puts) : apply(puts).failure != null) {
                return true;
            }
        }
        return false;
    }

    private boolean isRefusedAsynchronously(List<Effect> puts) {
        // The first may free space, which does not end an earlier shortage.
        boolean fitted = apply(List.of(smallPut(0))).failure == null && apply(List.of(smallPut(0))).failure == null;
        boolean[] threw = new boolean[1];
        Write first = Writes.one(run, dice, writes -> writes.applyAsync(puts, threw));
        if (!(first.failure instanceof StoreFullException)) {
            return first.failure != null;
        }
        boolean firstThrew = threw[0];
        Write second = Writes.one(run, dice, writes -> writes.applyAsync(puts, threw));
        boolean blobs =
                ((Effect.Put) puts.get(0)).bytes().length > run.host.options().blobThreshold();
        String reason =
                !fitted || blobs || second.failure == null ? "no two refused records" : run.host.faults.disturbance();
        run.ledger.makeUnless(reason, Check.ASYNC_REFUSAL, () -> {
            assertFalse(firstThrew, "the first refusal is thrown");
            assertTrue(threw[0], "the second refusal is left to its future");
        });
        return true;
    }

    private List<Effect> puts(int first, int end, byte[] value) {
        return IntStream.range(first, end)
                .<Effect>mapToObj(key -> run.workload.put(key % keys, value, Value.NO_EXPIRY))
                .toList();
    }

    private Write apply(List<Effect> effects) {
        return Writes.one(run, dice, writes -> writes.apply(effects));
    }

    /** With a lower limit, garbage may occupy the space that is reserved for deletes. */
    private void empty(boolean limitWasLowered) {
        if (!limitWasLowered && dice.oneIn(2)) {
            freeSpaceWithAPut();
        }
        Span most = run.keys.between(1, keys);
        if (run.includes(Operation.DROP)) {
            Write drop = Writes.one(run, dice, writes -> writes.dropOne(most));
            awaitAndMerge();
            if (drop.failure != null) {
                assertNull(Writes.one(run, dice, writes -> writes.dropOne(most)).failure, "a drop after a merge");
                merge();
            }
        } else {
            boolean counts = dice.oneIn(2);
            int stride = dice.of(1, 7); // so that the first merges have to copy
            for (int offset = 0; offset < stride; offset++) {
                for (int key = most.first() + offset; key < most.end(); key += stride) {
                    delete(key, counts);
                }
                merge();
            }
            awaitAndMerge();
        }
        run.idle(Duration.ofSeconds(5));
        assertNull(Writes.one(run, dice, writes -> writes.putOne(smallPut(0))).failure, "a put on the emptied disk");
        run.host.limit.shrunk();
        run.reach(Milestone.FULL_DISK_EMPTIED);
    }

    /** Fills the last bytes with ever longer values. The one that is refused must fit together with a delete. */
    private void freeSpaceWithAPut() {
        for (int length = SMALL_VALUE; length < 4 * SMALL_VALUE && frees(1, 2 * length); length++) {
            Effect.Put put = run.workload.put(0, new byte[length], Value.NO_EXPIRY);
            if (apply(List.of(put)).failure != null) {
                assertNull(apply(List.of(new Effect.Delete(1), put)).failure, "a commit that frees space");
                return;
            }
        }
    }

    /** The record of a blob is short, and a merge may have compressed or dropped another. */
    private boolean frees(int key, int bytes) {
        Value value = run.history.current()[key];
        return value != null
                && value.bytes.length > bytes
                && value.expiry == Value.NO_EXPIRY
                && run.configuration.content() != Configuration.Content.COMPRESSIBLE;
    }

    private Effect.Put smallPut(int key) {
        return run.workload.put(key, new byte[SMALL_VALUE], Value.NO_EXPIRY);
    }

    /** A queue that counts its completed jobs also puts a little with each delete. */
    private void delete(int key, boolean counts) {
        if (run.history.current()[key] == null) {
            return;
        }
        List<Effect> effects = counts && frees(key, 10)
                ? List.of(new Effect.Delete(key), run.workload.put(0, new byte[1], Value.NO_EXPIRY))
                : List.of(new Effect.Delete(key));
        if (apply(effects).failure != null) {
            merge();
            assertNull(apply(effects).failure, "a commit that frees space, after a merge");
        }
    }

    private void awaitAndMerge() {
        run.idle(Duration.ofMillis(dice.upTo(100_000)));
        merge();
    }

    private void merge() {
        run.log("merge");
        try {
            run.store().merge();
        } catch (StaveException e) {
            if (e instanceof StoreFullException
                    && String.valueOf(e.getMessage()).contains("decompressing it")) {
                return; // all garbage has been reclaimed, and the rest is too large without compression
            }
            List<SegmentStats> segments = run.store().stats().segments();
            throw new AssertionError("a merge fails with " + segments, e);
        }
    }

    /** Offers a batch that is longer than the disk, next to small puts that fit. */
    void oversizedBatch() {
        if (!run.host.hasSmallDisk()) {
            return;
        }
        run.promises.endFaultsAndViews(dice);
        int length = Math.min(run.host.options().blobThreshold(), 20_000);
        // Longer than the free space, but short enough to share a group.
        long free = Math.min(run.host.disk().free(), run.host.limit.left());
        List<Effect> oversized = puts(0, (int) free / length + 1, new byte[length]);
        boolean fits = run.store().health().diskHeadroom();
        Write[] small = new Write[6];
        Round round = new Round(run, dice);
        try {
            for (int i = 0; i < small.length; i++) {
                int index = i;
                Effect.Put put = smallPut(run.anyKey(dice));
                Writes.start(run, round, dice, writes -> small[index] = writes.putOne(put, Durability.SYNC));
                if (i == 0) {
                    run.scheduler.sleep(run.configuration.fsyncNanos() / 4); // the others gather during its fsync
                    Writes.start(run, round, dice, writes -> writes.apply(oversized));
                }
            }
        } finally {
            round.finish();
        }
        String reason = fits ? run.host.faults.disturbance() : "a full disk";
        run.ledger.makeUnless(reason, Check.INDEPENDENT_WRITES, () -> {
            for (Write put : small) {
                assertNull(put.failure, "a small put next to a batch that does not fit");
            }
        });
    }
}
