package io.stave.simulation;

import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Isolation;
import io.stave.Range;
import io.stave.Stave;
import io.stave.Transaction;
import io.stave.TransactionConflictException;
import io.stave.TransactionHandle;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/**
 * A transaction reads many ranges while writes are pending, and another thread writes before it commits. It must have
 * seen the pending writes, and must run again if the other write has changed what it has read, and only then.
 */
final class ConflictDrill {

    private static final int KEYS = 40;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    /** With the pending writes. */
    private final BitSet present = new BitSet();

    /** The keys that the first attempt has read, or has found to be absent. */
    private final BitSet read = new BitSet();

    /** Those that it has only looked up, and found absent. A put that is undone again leaves them as they were. */
    private final BitSet missed = new BitSet();

    private final List<CompletableFuture<?>> pending = new ArrayList<>();
    private int attempts;
    private boolean touched;
    private boolean changed;

    private ConflictDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        IntStream.range(0, KEYS).filter(key -> side.versions[key] != 0).forEach(present::set);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            side.options = side.options.segmentLength(1 << 20);
            side.open();
            side.putAll(10);
            side.slowDownFsyncs(Duration.ofMillis(100));
            for (int i = 0; i < 20; i++) {
                new ConflictDrill(run, dice, side).transact();
                side.check();
            }
            run.ledger.make(Check.CONFLICT, () -> dropAbsentKey(side, dice));
        }
    }

    /** A drop conflicts with a handle that writes one of its keys, even one that was absent. */
    private static void dropAbsentKey(SideStore side, Dice dice) {
        side.putAll(10);
        side.delete(5);
        boolean covered = dice.oneIn(2);
        try (TransactionHandle handle = side.store().begin(Isolation.SNAPSHOT)) {
            handle.put(side.keys.key(5), new byte[1]);
            side.drop(covered ? 4 : 6, 8);
            if (covered) {
                assertThrows(TransactionConflictException.class, handle::commit);
            } else {
                handle.commit();
            }
        }
        assertEquals(!covered, side.store().contains(side.keys.key(5)));
    }

    private void transact() {
        for (int i = dice.of(0, 1, 3, 12); i > 0; i--) {
            writeAsync();
        }
        side.store().runInTransaction(transaction -> {
            if (++attempts == 1) {
                for (int i = dice.upTo(12); i > 0; i--) {
                    run.ledger.make(Check.CONFLICT, () -> readSome(transaction));
                    if (dice.oneIn(12)) {
                        Simulation.join(run.scheduler.start(this::writeAsync));
                    }
                }
                Simulation.join(run.scheduler.start(this::writeAsync));
            }
            transaction.put(new byte[1], new byte[1]);
        });
        pending.forEach(Simulation::join);
        run.ledger.make(
                Check.CONFLICT,
                () -> assertTrue(
                        attempts == 1 ? !changed && !missed.intersects(present) : touched,
                        () -> attempts + " attempts after reading " + read));
    }

    private void writeAsync() {
        int key = side.anyKey();
        int choice = dice.below(6);
        BitSet keys = new BitSet();
        keys.set(key, choice == 0 ? Math.min(KEYS, key + dice.upTo(4)) : key + 1);
        run.log((choice == 0 ? "drop " : choice == 1 ? "delete " : "put ") + keys);
        Stave store = side.store();
        if (choice > 1) {
            byte[] value = side.value(10);
            pending.add(store.putAsync(side.keys.key(key), value, SYNC)
                    .thenAccept(version -> side.wrote(key, version, value)));
        } else {
            KeyUniverse.Span span = side.keys.between(key, keys.length());
            Batch batch = choice == 0 ? new Batch().dropRange(span.from(), span.to()) : new Batch().delete(span.from());
            pending.add(store.applyAsync(batch, SYNC).thenRun(() -> Arrays.fill(side.versions, key, keys.length(), 0)));
        }
        changed |= keys.stream().anyMatch(one -> read.get(one) && !missed.get(one) && (choice > 1 || present.get(one)));
        touched |= keys.intersects(read) || (choice == 0 && read.get(keys.length()));
        present.set(key, keys.length(), choice > 1);
    }

    private void readSome(Transaction transaction) {
        int first = side.anyKey();
        if (dice.oneIn(4)) {
            boolean found = transaction.contains(side.keys.key(first));
            assertTrue(touched || found == present.get(first), () -> "key " + first);
            run.log("look up " + first);
            missed.set(first, !found && (missed.get(first) || !read.get(first)));
            read.set(first);
            return;
        }
        int end = Math.min(KEYS, first + dice.upTo(8));
        int limit = dice.upTo(5);
        boolean descending = dice.oneIn(2);
        KeyUniverse.Span span = side.keys.between(first, end);
        Range range = transaction.range(span.from(), span.to());
        List<Integer> found = (descending ? range.descending() : range)
                .first(limit).stream()
                        .map(entry -> side.keys.indexOf(entry.key()))
                        .toList();
        run.log("read " + found + " of " + span + (descending ? ", descending" : ""));
        List<Integer> expected = IntStream.range(first, end)
                .map(key -> descending ? first + end - 1 - key : key)
                .filter(present::get)
                .limit(limit)
                .boxed()
                .toList();
        assertTrue(touched || expected.equals(found), () -> found + ", expected " + expected);
        boolean partial = found.size() == limit;
        int from = partial && descending ? found.get(limit - 1) : first;
        int to = partial && !descending ? found.get(limit - 1) + 1 : end;
        read.set(from, to);
        missed.clear(from, to);
    }
}
