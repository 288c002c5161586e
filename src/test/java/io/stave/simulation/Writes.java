package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.BlobUpload;
import io.stave.BlobWriter;
import io.stave.Durability;
import io.stave.Overflow;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.Transaction;
import io.stave.TransactionHandle;
import io.stave.WriteOptions;
import io.stave.simulation.KeyUniverse.Span;
import io.stave.simulation.Observation.Found;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Makes each kind of write, as one call of a {@link Round}. */
final class Writes {

    /** One of the methods below. */
    interface Kind {
        void make(Writes writes);
    }

    private static final List<Kind> CONCURRENT = List.of(
            Writes::put,
            Writes::delete,
            Writes::conditional,
            Writes::batch,
            Writes::update,
            Writes::setExpiry,
            Writes::transaction,
            Writes::transaction,
            Writes::stream,
            Writes::asynchronous);

    private final Simulation run;
    private final Stave store;
    private final Workload workload;
    private final Round round;
    private final Dice dice;

    private Writes(Simulation run, Round round, Dice dice) {
        this.run = run;
        this.store = run.store();
        this.workload = run.workload;
        this.round = round;
        this.dice = dice;
    }

    /** Runs a round of one writer. */
    static void make(Simulation run, Dice dice, Kind kind) {
        Round round = new Round(run, dice);
        try {
            kind.make(new Writes(run, round, dice));
        } finally {
            round.finish();
        }
    }

    /** The same for one call, whose write it returns. */
    static Write one(Simulation run, Dice dice, Function<Writes, Write> call) {
        Write[] made = new Write[1];
        make(run, dice, writes -> made[0] = call.apply(writes));
        return made[0];
    }

    /** Adds a writer with its own thread to a round. */
    static void start(Simulation run, Round round, Dice dice, Kind kind) {
        Writes writer = new Writes(run, round, dice.split());
        round.concurrently(() -> kind.make(writer));
    }

    void concurrent() {
        startConcurrent(run, round, dice);
    }

    /** Few enough for a search through all the orders of those that a crash leaves in doubt. */
    static void startConcurrent(Simulation run, Round round, Dice dice) {
        for (int i = 2 + dice.below(3); i > 0; i--) {
            start(run, round, dice, dice.among(CONCURRENT));
        }
    }

    private Write write(String call, Effect... effects) {
        Write write = new Write(call, dice.oneIn(5) ? Configuration.durability(dice) : store.durability());
        write.effects.addAll(List.of(effects));
        return write;
    }

    private WriteOptions options(Write write) {
        WriteOptions defaults = WriteOptions.defaults();
        return write.durability.equals(store.durability()) ? defaults : defaults.durability(write.durability);
    }

    private byte[] key(Effect effect) {
        return run.keys.key(effect.first());
    }

    void put() {
        putOne(workload.put(dice));
    }

    Write putOne(Effect.Put put) {
        return putOne(put, write("put", put));
    }

    Write putOne(Effect.Put put, Durability durability) {
        Write write = new Write("put", durability);
        write.effects.add(put);
        return putOne(put, write);
    }

    private Write putOne(Effect.Put put, Write write) {
        WriteOptions options = put.with(options(write));
        round.call(write, () -> {
            write.wrote(
                    dice.oneIn(4)
                            ? store.put(ByteBuffer.wrap(key(put)), ByteBuffer.wrap(put.bytes()), options)
                            : store.put(key(put), put.bytes(), options));
            assertTrue(write.last > 0);
        });
        return write;
    }

    /**
     * Puts a value with options that determine its expiry.
     *
     * @param resolve returns the put with the expiry that it has been given
     */
    void putWith(Effect.Put put, WriteOptions options, UnaryOperator<Effect.Put> resolve) {
        Write write = new Write("put with " + options, store.durability());
        write.effects.add(put);
        round.call(write, () -> {
            switch (dice.below(4)) {
                case 0 -> write.wrote(store.put(key(put), put.bytes(), options));
                case 1 -> store.runInTransaction(transaction -> transaction.put(key(put), put.bytes(), options));
                case 2 -> write.wrote(store.apply(store.newBatch().put(key(put), put.bytes(), options)));
                default -> write.wrote(Simulation.join(store.putAsync(key(put), put.bytes(), options)));
            }
            write.effects.set(0, resolve.apply(put));
        });
    }

    /** The put follows the other effects in their batch, or while that is pending. It has the expected expiry. */
    void putKeepingExpiry(List<Effect> before, Effect.Put put, boolean pending) {
        WriteOptions keep = WriteOptions.defaults().keepExpiry(true);
        Write first = new Write("apply", store.durability());
        first.effects.addAll(before);
        Batch batch = batchOf(first, Map.of());
        if (!pending) {
            first.effects.add(put);
            round.call(first, () -> first.wrote(store.apply(batch.put(key(put), put.bytes(), keep))));
            return;
        }
        round.begin(first);
        CompletableFuture<BatchResult> future = store.applyAsync(batch);
        Write second = new Write("put with " + keep, store.durability());
        second.effects.add(put);
        round.call(second, () -> {
            if (dice.oneIn(2)) {
                second.wrote(store.put(key(put), put.bytes(), keep));
            } else {
                second.wrote(store.apply(new Batch().put(key(put), put.bytes(), keep)));
            }
        });
        round.complete(first, () -> first.wrote(Simulation.join(future)));
    }

    /** Returns the write, and through {@code threw} whether the call itself has refused it. */
    Write applyAsync(List<Effect> effects, boolean[] threw) {
        Write write = write("applyAsync", effects.toArray(Effect[]::new));
        round.call(write, () -> {
            threw[0] = true;
            CompletableFuture<BatchResult> future =
                    store.applyAsync(batchOf(write, Map.of()), options(write).overflow(Overflow.BLOCK));
            threw[0] = false;
            write.wrote(Simulation.join(future));
        });
        return write;
    }

    /** Many puts, or many deletes. */
    void load() {
        boolean deletes = dice.oneIn(4);
        if (dice.oneIn(8)) {
            apply(IntStream.range(0, run.keys.count())
                    .<Effect>mapToObj(key -> deletes ? new Effect.Delete(key) : workload.put(key, dice))
                    .toList());
            return;
        }
        int maxLength = Math.min(2 * run.keys.count(), 1 + 100_000 / run.configuration.valueLength());
        for (int i = dice.upTo(8); i > 0; i--) {
            List<Effect> effects = Stream.<Effect>generate(() -> deletes ? workload.delete(dice) : workload.put(dice))
                    .limit(dice.upTo(maxLength))
                    .toList();
            if (apply(effects).failure != null) {
                return;
            }
        }
    }

    void delete() {
        Effect delete = workload.delete(dice);
        Write write = write("delete", delete);
        round.call(write, () -> deleted(write, store.delete(key(delete), options(write))));
    }

    private static void deleted(Write write, long version) {
        write.wrote(version);
        write.condition(write.effects.get(0).first(), Stave.NO_VERSION, version == Stave.NO_VERSION);
    }

    /** Returns the version that a key had before this round, or that it must be absent, or a version that is old. */
    private long expectedVersion(int key) {
        Value value = run.history.current()[key];
        boolean known = value != null && value.minVersion == value.maxVersion;
        return known && !dice.oneIn(4) ? value.minVersion : dice.of(Stave.NO_VERSION, Long.MAX_VALUE - 1);
    }

    private static void conditioned(Write write, long expected, long version) {
        write.wrote(version);
        write.condition(write.effects.get(0).first(), expected, version != Stave.NO_VERSION);
    }

    void conditional() {
        Effect.Put put = workload.put(dice);
        long expected = expectedVersion(put.first());
        if (expected == Stave.NO_VERSION) {
            Write write = write("putIfAbsent", put);
            WriteOptions options = put.with(options(write));
            round.call(write, () -> conditioned(write, expected, store.putIfAbsent(key(put), put.bytes(), options)));
        } else if (dice.oneIn(3)) {
            Write write = write("delete at v" + expected, new Effect.Delete(put.first()));
            round.call(write, () -> conditioned(write, expected, store.delete(key(put), expected, options(write))));
        } else {
            compareAndSet(put, expected);
        }
    }

    void compareAndSet(Effect.Put put, long expected) {
        Write write = write("compareAndSet at v" + expected, put);
        WriteOptions options = put.with(options(write));
        round.call(
                write,
                () -> conditioned(write, expected, store.compareAndSet(key(put), expected, put.bytes(), options)));
    }

    void setExpiry() {
        Effect.SetExpiry change = new Effect.SetExpiry(workload.key(dice), workload.expiry(dice));
        Instant expiry = change.expiry() == Value.NO_EXPIRY ? null : Instant.ofEpochMilli(change.expiry());
        Write write = write("setExpiry", change);
        round.call(write, () -> deleted(write, store.setExpiry(key(change), expiry, options(write))));
    }

    void drop() {
        dropOne(workload.drop(dice).span());
    }

    Write dropOne(Span span) {
        Write write = write("drop", new Effect.Drop(span));
        round.call(
                write,
                () -> write.wrote(
                        span.prefix() == null
                                ? store.dropRange(span.from(), span.to(), options(write))
                                : store.dropPrefix(span.prefix(), options(write))));
        return write;
    }

    /** Up to more drops than may be unfinished. */
    void manyDrops() {
        apply(Stream.generate(() -> workload.key(dice))
                .limit(dice.upTo(1500))
                .<Effect>map(key -> new Effect.Drop(run.keys.between(key, key + 1)))
                .toList());
    }

    void deleteRange() {
        new RangeDeletion(run, round).make(workload.drop(dice).span(), write("").durability);
    }

    Write apply(List<Effect> effects) {
        Write write = write("apply", effects.toArray(Effect[]::new));
        round.call(write, () -> applied(write, Map.of(), store.apply(batchOf(write, Map.of()), options(write))));
        return write;
    }

    void batch() {
        Write write = someEffects("apply");
        Map<Integer, Long> conditions = someConditions();
        round.call(write, () -> applied(write, conditions, store.apply(batchOf(write, conditions), options(write))));
    }

    private Write someEffects(String call) {
        return write(
                call,
                Stream.generate(() -> workload.any(dice)).limit(dice.upTo(8)).toArray(Effect[]::new));
    }

    private Map<Integer, Long> someConditions() {
        Map<Integer, Long> conditions = new LinkedHashMap<>();
        while (dice.oneIn(3)) {
            conditions.computeIfAbsent(workload.key(dice), this::expectedVersion);
        }
        return conditions;
    }

    private Batch batchOf(Write write, Map<Integer, Long> conditions) {
        Batch batch = new Batch();
        conditions.forEach((key, version) -> batch.require(run.keys.key(key), version));
        for (Effect effect : write.effects) {
            if (effect instanceof Effect.Put put) {
                batch.put(key(put), put.bytes(), put.with(WriteOptions.defaults()));
            } else if (effect instanceof Effect.Drop drop && drop.span().prefix() != null) {
                batch.dropPrefix(drop.span().prefix());
            } else if (effect instanceof Effect.Drop drop) {
                batch.dropRange(drop.span().from(), drop.span().to());
            } else {
                batch.delete(key(effect));
            }
        }
        return batch;
    }

    private static void applied(Write write, Map<Integer, Long> conditions, BatchResult result) {
        write.wrote(result);
        int index = 0;
        for (Map.Entry<Integer, Long> condition : conditions.entrySet()) {
            if (result.applied() || index++ == result.failedCondition()) {
                write.condition(condition.getKey(), condition.getValue(), result.applied());
            }
        }
        if (result.applied()) {
            requireEffect(write);
        }
    }

    /** A call that has succeeded may write nothing only if it deletes absent keys. */
    static void requireEffect(Write write) {
        if (write.last == 0) {
            for (Effect effect : write.effects) {
                assertFalse(effect instanceof Effect.Put, () -> write + " has no version");
                for (int key = effect.first(); key < effect.end(); key++) {
                    write.condition(key, Stave.NO_VERSION, true);
                }
            }
        }
    }

    void update() {
        int key = workload.key(dice);
        byte[] any = workload.bytes(dice);
        // The commit of a blob bypasses CommitVersions.
        byte[] bytes =
                Arrays.copyOf(any, Math.min(any.length, run.host.options().blobThreshold()));
        Effect.Put put = workload.put(key, bytes, workload.expiry(dice));
        boolean deletes = dice.oneIn(5);
        Write write = write("update");
        UnaryOperator<byte @Nullable []> function = current -> {
            write.clear();
            Observation seen = new Observation("update");
            seen.key(key, Found.of(current));
            write.read(seen);
            write.effects.add(deletes ? new Effect.Delete(key) : put);
            return deletes ? null : bytes;
        };
        round.call(write, () -> {
            assertArrayEquals(deletes ? null : bytes, store.update(key(put), function, put.with(options(write))));
            requireEffect(write);
        });
    }

    void transaction() {
        Write write = write("transaction");
        long seed = dice.seed();
        round.call(write, () -> {
            store.runInTransaction(
                    transaction -> {
                        write.clear();
                        Dice same = new Dice(seed);
                        for (int i = same.upTo(6); i > 0; i--) {
                            if (same.oneIn(2)) {
                                write.read(run.reads.any("a transaction", transaction, workload.key(same), same));
                            } else {
                                buffer(run, transaction, workload.any(same), write);
                            }
                        }
                    },
                    options(write));
            requireEffect(write);
        });
    }

    static void buffer(Simulation run, Transaction transaction, Effect effect, Write write) {
        if (effect instanceof Effect.Put put) {
            transaction.put(run.keys.key(put.first()), put.bytes(), put.with(WriteOptions.defaults()));
        } else if (effect instanceof Effect.Drop drop && drop.span().prefix() != null) {
            transaction.dropPrefix(drop.span().prefix());
        } else if (effect instanceof Effect.Drop drop) {
            transaction.dropRange(drop.span().from(), drop.span().to());
        } else {
            transaction.delete(run.keys.key(effect.first()));
        }
        write.effects.add(effect);
    }

    void stream() {
        Effect.Put put = workload.put(dice);
        long expected = expectedVersion(put.first());
        Write write = write("openWriter", put);
        round.call(write, () -> {
            try (BlobWriter writer = store.openWriter(key(put), put.with(options(write)))) {
                if (dice.oneIn(3)) {
                    writer.expect(put.bytes().length);
                }
                for (int done = 0; done < put.bytes().length; ) {
                    int length = dice.upTo(put.bytes().length - done);
                    done += dice.oneIn(4)
                            ? write(writer.stream(), put.bytes(), done, length)
                            : writer.write(ByteBuffer.wrap(put.bytes(), done, length));
                }
                switch (dice.below(6)) {
                    case 0 -> writer.abort();
                    case 1 -> conditioned(write, expected, writer.commitIf(expected));
                    default -> write.wrote(writer.commit());
                }
            }
        });
    }

    private static int write(OutputStream out, byte[] bytes, int from, int length) {
        try {
            out.write(bytes[from]);
            out.write(bytes, from + 1, length - 1);
            return length;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    void commit(BlobUpload upload, Effect.Put put) {
        Write write = write("commit upload " + upload.id(), put);
        long expected = expectedVersion(put.first());
        WriteOptions options = put.with(options(write));
        round.call(write, () -> {
            if (dice.oneIn(4)) {
                conditioned(write, expected, upload.commitIf(expected, options));
            } else {
                write.wrote(upload.commit(options));
            }
        });
    }

    Write commit(TransactionHandle handle, Write buffered) {
        round.call(buffered, () -> {
            assertEquals(handle.commit(buffered.durability), buffered.last);
            assertFalse(handle.isOpen());
        });
        return buffered;
    }

    /** Begins two writes before it waits for either. */
    void asynchronous() {
        List<Runnable> completions = List.of(beginAsynchronous(), beginAsynchronous());
        completions.forEach(Runnable::run);
    }

    private Runnable beginAsynchronous() {
        Effect.Put put = workload.put(dice);
        long expected = expectedVersion(put.first());
        int choice = dice.below(4);
        Write write = switch (choice) {
            case 0 -> write("putAsync", put);
            case 1 -> write("deleteAsync", new Effect.Delete(put.first()));
            case 2 -> write("compareAndSetAsync at v" + expected, put);
            default -> someEffects("applyAsync");
        };
        WriteOptions options = options(write).overflow(Overflow.BLOCK);
        Map<Integer, Long> conditions = someConditions();
        round.begin(write);
        CompletableFuture<?> future;
        try {
            future = switch (choice) {
                case 0 ->
                    store.putAsync(key(put), put.bytes(), put.with(options)).thenAccept(write::wrote);
                case 1 -> store.deleteAsync(key(put), options).thenAccept(version -> deleted(write, version));
                case 2 ->
                    (expected == Stave.NO_VERSION
                                    ? store.putIfAbsentAsync(key(put), put.bytes(), put.with(options))
                                    : store.compareAndSetAsync(key(put), expected, put.bytes(), put.with(options)))
                            .thenAccept(version -> conditioned(write, expected, version));
                default ->
                    store.applyAsync(batchOf(write, conditions), options)
                            .thenAccept(result -> applied(write, conditions, result));
            };
        } catch (StaveException e) {
            future = CompletableFuture.failedFuture(e);
        }
        CompletableFuture<?> result = future;
        return () -> round.complete(write, () -> Simulation.join(result));
    }
}
