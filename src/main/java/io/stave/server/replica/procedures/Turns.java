package io.stave.server.replica.procedures;

import io.stave.server.runtime.HeapBudget;
import io.stave.server.service.Command;
import io.stave.server.service.Key;
import io.stave.server.service.Procedure;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Transaction;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Has those take turns who change the same keys: each {@link Procedure} has its keys alone, and plain writes wait for
 * it, as it waits for them. So nobody changes what a procedure has read, and it need not be run again. Turns come in
 * the order in which they were asked for; as a turn is asked for all its keys at once, nobody waits in a circle.
 *
 * <p>This only saves work. Who does not wait here, as on another node that begins to lead, is noticed by the conditions
 * that the log gets.
 */
public final class Turns {

    /** Everybody has a part of this one, so that somebody can have all keys alone. */
    private static final Key EVERYTHING = Key.ofServers("everything");

    private static final long MOST_WAITING = HeapBudget.BLOCKED_WRITES.bytes();

    private static final int OVERHEAD = 512;

    /** Somebody's use of some keys, from when all of them are free until {@link #end}. */
    final class Turn {
        private final Set<Key> keys;
        private final boolean alone;
        private final boolean everything;
        private final Consumer<Turn> start;

        /** For how many keys it waits. */
        private int missing;

        /** The first one of those that are to end together. */
        private Turn first = this;

        private Turn(Collection<Key> keys, boolean alone, boolean everything, Consumer<Turn> start) {
            this.keys = new HashSet<>(keys);
            this.keys.add(EVERYTHING);
            this.alone = alone;
            this.everything = everything;
            this.start = start;
        }

        private boolean hasAlone(Key key) {
            return alone && (everything || !key.equals(EVERYTHING));
        }

        /** What it was asked for with. */
        Consumer<Turn> start() {
            return start;
        }

        /** Lets the next ones have the keys. */
        void end() {
            leave(this);
        }
    }

    /** Who uses a key, and who waits for it. */
    private static final class Line {
        private int users;

        /** Who has it alone; null if nobody does. */
        private @Nullable Turn owner;

        private final ArrayDeque<Turn> waiting = new ArrayDeque<>(0);

        boolean isFree(boolean alone) {
            return owner == null && (!alone || users == 0);
        }

        void take(Turn turn, boolean alone) {
            users++;
            owner = alone ? turn : null;
        }
    }

    // Guarded by this.
    private final Map<Key, Line> lines = new HashMap<>();
    private long waitingBytes;

    /** How many procedures have a turn, or wait for one. */
    private volatile int procedures;

    /**
     * Asks for keys for a procedure.
     *
     * @param everything whether nobody may change any key meanwhile
     * @param start called when it has them, maybe at once
     */
    void alone(Collection<Key> keys, boolean everything, Consumer<Turn> start) {
        Turn turn = new Turn(keys, true, everything, start);
        synchronized (this) {
            procedures++;
            enter(turn);
        }
        startIfFree(turn);
    }

    /**
     * Gives its turn to the next procedure that waits for nobody but those that end together with this one. It is one
     * of these from now on, and is not started.
     *
     * @return null if there is none
     */
    synchronized @Nullable Turn follower(Turn of) {
        for (Key key : of.keys) {
            Line line = lines.get(key);
            Turn next = line == null ? null : line.waiting.peek();
            if (next != null && next.alone && !next.everything && waitsOnlyFor(of.first, next)) {
                for (Key wanted : next.keys) {
                    Line own = line(wanted);
                    if (own.waiting.peek() == next) {
                        own.waiting.remove();
                        own.take(next, true);
                    }
                }
                next.missing = 0;
                next.first = of.first;
                return next;
            }
        }
        return null;
    }

    /**
     * Gives a turn to the next procedure of the same client, if nobody else has its keys or waits for them. It is to
     * end together with an earlier one.
     *
     * @return null if it has to wait
     */
    synchronized @Nullable Turn join(Collection<Key> keys, Turn earlier) {
        Turn turn = new Turn(keys, true, false, earlier.start);
        for (Key key : turn.keys) {
            Line line = line(key);
            boolean isOwn = line.owner != null && line.owner.first == earlier.first;
            if (!line.waiting.isEmpty() || !isOwn && !line.isFree(turn.hasAlone(key))) {
                return null;
            }
        }
        turn.keys.forEach(key -> line(key).take(turn, turn.hasAlone(key)));
        turn.first = earlier.first;
        procedures++;
        return turn;
    }

    private boolean waitsOnlyFor(Turn first, Turn next) {
        int blocked = 0;
        for (Key key : next.keys) {
            Line line = line(key);
            blocked += line.waiting.peek() == next && line.owner != null && line.owner.first == first ? 1 : 0;
        }
        return blocked == next.missing;
    }

    private Line line(Key key) {
        return lines.computeIfAbsent(key, unused -> new Line());
    }

    /** Whether no procedure has a turn or waits for one. */
    public boolean isIdle() {
        return procedures == 0;
    }

    /** Has a write carried out, when no procedure has its keys any more. */
    public <T extends @Nullable Object> CompletableFuture<T> afterScripts(
            Transaction write, Supplier<CompletableFuture<T>> call) {
        if (isIdle() || write.onlyReads()) {
            return call.get();
        }
        CompletableFuture<T> done = new CompletableFuture<>();
        long bytes = write.bytes() + OVERHEAD;
        Turn turn = new Turn(keys(write), false, false, own -> carryOut(own, bytes, call, done));
        synchronized (this) {
            if (waitingBytes > 0 && waitingBytes + bytes > MOST_WAITING) {
                return CompletableFuture.failedFuture(new ServiceException(
                        Reason.BUSY, "too many writes wait for scripts with the same keys; nothing was written"));
            }
            waitingBytes += bytes;
            enter(turn);
        }
        startIfFree(turn);
        return done;
    }

    private static List<Key> keys(Transaction transaction) {
        List<Key> keys = new ArrayList<>();
        for (Command command : transaction.commands()) {
            command.forEachKey(keys::add);
        }
        return keys;
    }

    private <T extends @Nullable Object> void carryOut(
            Turn turn, long bytes, Supplier<CompletableFuture<T>> call, CompletableFuture<T> done) {
        synchronized (this) {
            waitingBytes -= bytes;
        }
        CompletableFuture<T> called;
        try {
            called = call.get();
        } catch (RuntimeException | OutOfMemoryError e) { // or the keys would never be free again
            called = CompletableFuture.failedFuture(e);
        }
        var unused = called.whenComplete((answer, failure) -> {
            turn.end();
            if (failure == null) {
                done.complete(answer);
            } else {
                done.completeExceptionally(ServiceException.cause(failure));
            }
        });
    }

    private void enter(Turn turn) {
        turn.missing = 1; // until it was asked for all
        for (Key key : turn.keys) {
            Line line = line(key);
            boolean alone = turn.hasAlone(key);
            if (line.waiting.isEmpty() && line.isFree(alone)) {
                line.take(turn, alone);
            } else {
                line.waiting.add(turn);
                turn.missing++;
            }
        }
    }

    private void startIfFree(Turn turn) {
        boolean isFree;
        synchronized (this) {
            isFree = --turn.missing == 0;
        }
        if (isFree) {
            turn.start.accept(turn);
        }
    }

    private void leave(Turn turn) {
        List<Turn> next = new ArrayList<>();
        synchronized (this) {
            for (Key key : turn.keys) {
                Line line = line(key);
                line.owner = --line.users == 0 ? null : line.owner;
                for (Turn first = line.waiting.peek();
                        first != null && line.isFree(first.hasAlone(key));
                        first = line.waiting.peek()) {
                    line.take(first, first.hasAlone(key));
                    line.waiting.remove();
                    if (--first.missing == 0) {
                        next.add(first);
                    }
                }
                if (line.users == 0) { // and so nobody waits
                    lines.remove(key);
                }
            }
            procedures -= turn.alone ? 1 : 0;
        }
        next.forEach(one -> one.start.accept(one));
    }
}
