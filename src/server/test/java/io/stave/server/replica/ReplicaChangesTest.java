package io.stave.server.replica;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Options;
import io.stave.Stave;
import io.stave.server.replica.ReplicaChanges.Found;
import io.stave.server.replica.ReplicaChanges.Wanted;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.replica.feed.KeyChange;
import io.stave.server.service.Attempt;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Copy;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.ExpiryTimeBase;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a change feed reader sees every change of each key in order, whichever replica it asks. The replicas batch
 * entries differently, merge at different times, restart, and install each other's snapshots.
 */
@Tag("long")
class ReplicaChangesTest {

    private static final int KEYS = 12;
    private static final byte[] ALL = {};

    @TempDir
    private Path directory;

    private final List<byte[]> log = new ArrayList<>();

    /** For each log version, the live keys and the last change of each. */
    private final List<Map<NamespacedKey, KeyChange>> states = new ArrayList<>();

    private long time = 1_000_000_000_000L;
    private int directories;

    private static NamespacedKey key(int number) {
        return NamespacedKey.of(Namespace.DEFAULT, new byte[] {(byte) number});
    }

    private Path next() {
        return directory.resolve("replica" + directories++);
    }

    private static Replica open(Path place) {
        return new Replica(place, unused -> new CompletableFuture<>(), Runnable::run);
    }

    private void append(ServiceTransaction transaction) {
        byte[] entry = TransactionCodec.encode(transaction.at(new ExpiryTimeBase(time, 0)));
        TransactionCodec.stamp(entry, time);
        log.add(entry);
    }

    private Command random(Random random) {
        NamespacedKey key = key(random.nextInt(KEYS));
        long expiry = random.nextInt(3) == 0 ? Command.in(1 + random.nextInt(100_000)) : Value.NEVER;
        return switch (random.nextInt(5)) {
            case 0 -> new Delete(key);
            case 1 -> new Copy(key, key(random.nextInt(KEYS)), true, random.nextBoolean());
            default -> new Put(key, new byte[random.nextInt(100)], null, expiry, Condition.NONE, false);
        };
    }

    /** Applies entries in batches of random size. */
    private void catchUp(Replica replica, long until, Random random) {
        for (long index = replica.applied() + 1; index <= until; index++) {
            Attempt<Outcome> unused = replica.apply(index, ByteBuffer.wrap(log.get((int) index - 1)));
            if (index == until || random.nextInt(3) == 0) {
                replica.commit();
            }
        }
    }

    private static Map<NamespacedKey, KeyChange> state(Replica replica) {
        Map<NamespacedKey, KeyChange> state = new HashMap<>();
        for (int i = 0; i < KEYS; i++) {
            Value value = replica.get(key(i));
            if (value != null) {
                state.put(key(i), new KeyChange(key(i), value.version(), value.version(), false, value.expiry()));
            }
        }
        return state;
    }

    private static Found find(Replica replica, long after, int limit) {
        return replica.changes()
                .find(new Wanted(Slots.ALL, ALL, after, limit, 0), Runnable::run)
                .join();
    }

    /** This happens after a restart, when readers reconnect while the replica replays its log. */
    @Test
    void firstChangeFeedReaderGetsABatchThatWasBeingApplied() {
        AtomicReference<Runnable> meanwhile = new AtomicReference<>(() -> {});
        Function<Options, Stave> watched = options -> {
            Stave store = Stave.open(next(), options);
            return (Stave) Proxy.newProxyInstance(
                    Stave.class.getClassLoader(), new Class<?>[] {Stave.class}, (proxy, method, arguments) -> {
                        if (method.getName().equals("apply")) {
                            meanwhile.get().run();
                        }
                        return method.invoke(store, arguments);
                    });
        };
        Random random = new Random(1);
        try (Replica replica = new Replica(watched, unused -> new CompletableFuture<>(), Runnable::run, Map.of())) {
            append(ReplicaChanges.mark());
            catchUp(replica, 1, random);
            put(1, Value.NEVER);
            meanwhile.set(() -> assertEquals(1, find(replica, -1, 1).reached()));
            catchUp(replica, 2, random);
            assertEquals(List.of(key(1)), keys(find(replica, 1, 10)));
        }
    }

    /** The second delete finds no key, and its hand-off record replaces that of the first. */
    @Test
    void changeFeedDeliversARepeatedDeleteWhenSwitchingReplicas() {
        Random random = new Random(1);
        append(ReplicaChanges.mark());
        put(1, Value.NEVER);
        append(ServiceTransaction.of(new Delete(key(1))));
        put(2, Value.NEVER);
        put(3, Value.NEVER);
        append(ServiceTransaction.of(new Delete(key(1))));
        TransactionCodec.stamp(log.get(5), time, TransactionCodec.NOTES_TIMES);
        try (Replica fromDisk = open(next());
                Replica fromMemory = open(next())) {
            catchUp(fromMemory, 1, random);
            assertTrue(find(fromMemory, -1, 1).isKnown());
            catchUp(fromMemory, 6, random);
            catchUp(fromDisk, 6, random);
            Found first = find(fromDisk, 2, 1);
            assertEquals(List.of(key(2)), keys(first));
            assertEquals(List.of(key(3), key(1)), keys(find(fromMemory, first.reached(), 10)));
        }
    }

    /** The data is copied some time after the split, so it includes the parent's later writes. */
    @Test
    void childShardFeedDeliversChangesDespiteLaterParentWrites() {
        Random random = new Random(1);
        Slots given = new Slots(0, Slots.of(key(1)) + 1);
        assertFalse(given.has(key(2)));
        append(ReplicaChanges.mark());
        append(ServiceTransaction.of(new Command.SplitShard(2, given, List.of("a"))));
        for (int i = 0; i < 5; i++) {
            put(2, Value.NEVER);
            append(ServiceTransaction.of(new Delete(key(2))));
        }
        Path made = next();
        try (Replica parent = open(next())) {
            catchUp(parent, log.size(), random);
            var unused = parent.checkpoint(made);
            ReplicaState.inherit(made, parent.children().get(0));
        }
        log.subList(2, log.size()).clear();
        put(1, Value.NEVER);
        try (Replica child = open(made)) {
            catchUp(child, 3, random);
            Found found = child.changes()
                    .find(new Wanted(given, ALL, 2, 10, 0), Runnable::run)
                    .join();
            assertEquals(List.of(key(1)), keys(found));
        }
    }

    private void put(int key, long expiry) {
        append(ServiceTransaction.of(new Put(key(key), new byte[1], null, expiry, Condition.NONE, false)));
    }

    private static List<NamespacedKey> keys(Found found) {
        return found.changes().stream().map(KeyChange::key).toList();
    }

    /** Otherwise the reader would keep the key's previous value. */
    @Test
    void changeFeedReportsAKeyThatExpiresBetweenPages() {
        Random random = new Random(1);
        try (Replica replica = open(next())) {
            append(ReplicaChanges.mark());
            for (int key = 0; key < 4; key++) {
                put(key, key < 3 ? Value.NEVER : Command.in(1_000));
            }
            catchUp(replica, log.size(), random);
            Found first = find(replica, 1, 1);
            assertEquals(List.of(key(0)), keys(first));
            time += TimeUnit.HOURS.toMillis(3);
            put(4, Value.NEVER);
            catchUp(replica, log.size(), random);
            replica.store().merge();
            assertTrue(keys(find(replica, first.reached(), 10)).contains(key(3)));
        }
    }

    @Test
    void changeFeedDeliversChangesFromAnInstalledSnapshot() {
        Random random = new Random(1);
        Path own = next();
        Path other = next();
        append(ReplicaChanges.mark());
        put(1, Value.NEVER);
        try (Replica leader = open(other)) {
            catchUp(leader, 2, random);
        }
        try (Replica replica = open(own)) {
            assertEquals(0, find(replica, -1, 1).reached());
            catchUp(replica, 1, random);
            replica.replace(() -> {
                assertTrue(own.toFile().renameTo(next().toFile()));
                assertTrue(other.toFile().renameTo(own.toFile()));
            });
            assertEquals(List.of(key(1)), keys(find(replica, 1, 10)));
        }
    }

    /** A reader's copy, built from the changes. */
    private final class Reader {
        private final Map<NamespacedKey, KeyChange> copy = new HashMap<>();
        private long reached = -1;
        private long whole;
        private int lists;

        void read(Replica replica, Random random) {
            Found found = find(replica, reached, 1 + random.nextInt(10));
            if (!found.isKnown()) {
                append(ReplicaChanges.mark());
                reached = -1;
                return;
            }
            if (reached < 0) {
                copy.clear();
                whole = 0;
                copy.putAll(states.get((int) found.reached()));
                lists++;
            }
            for (KeyChange change : found.changes()) {
                KeyChange before = copy.put(change.key(), change);
                assertTrue(change.place() > reached, "a change was delivered twice");
                assertTrue(before == null || change.place() >= before.place(), "changes must be in log order");
            }
            assertTrue(found.reached() >= reached);
            reached = found.reached();
            whole = Math.max(whole, found.whole());
            if (reached >= whole) {
                assertEquals(states.get((int) reached), state(), "at version " + reached);
            }
            if (found.isMarkDue() && random.nextInt(3) == 0) {
                append(ReplicaChanges.mark());
            }
        }

        /** The keys that the reader considers live at the current log time. */
        private Map<NamespacedKey, KeyChange> state() {
            Map<NamespacedKey, KeyChange> state = new HashMap<>();
            long now = ByteBuffer.wrap(log.get((int) reached - 1)).getLong(1);
            copy.forEach((key, change) -> {
                if (!change.deleted() && (change.expiry() == Value.NEVER || change.expiry() > now)) {
                    state.put(key, change);
                }
            });
            return state;
        }
    }

    @Test
    void changeFeedReaderMissesNothingWhenSwitchingReplicas() {
        int lists = 0;
        for (int seed = 0; seed < 4; seed++) {
            lists += follow(new Random(seed));
        }
        assertTrue(lists > 4, "some readers should have fallen behind and listed all keys again");
    }

    private int follow(Random random) {
        log.clear();
        states.clear();
        states.add(Map.of());
        Reader reader = new Reader();
        List<Path> places = new ArrayList<>(List.of(next(), next()));
        List<Replica> replicas = new ArrayList<>(List.of(open(places.get(0)), open(places.get(1))));
        try (Replica reference = open(next())) {
            append(ServiceTransaction.of(new Put(key(0), new byte[1])));
            for (int step = 0; step < 150; step++) {
                int one = random.nextInt(replicas.size());
                Replica replica = replicas.get(one);
                switch (random.nextInt(12)) {
                    case 0 -> time += random.nextInt(4) == 0 ? TimeUnit.HOURS.toMillis(20) : random.nextInt(200_000);
                    case 1 -> replica.store().merge();
                    case 2 -> {
                        replica.close();
                        replicas.set(one, open(places.get(one)));
                    }
                    case 3 -> {
                        Path copy = next();
                        var unused = replica.checkpoint(copy.resolveSibling(copy.getFileName() + "-sent"));
                        var unusedToo = Stave.restore(copy.resolveSibling(copy.getFileName() + "-sent"), copy);
                        replicas.get(1 - one).close();
                        places.set(1 - one, copy);
                        replicas.set(1 - one, open(copy));
                    }
                    case 4, 5, 6 -> reader.read(replica, random);
                    case 7, 8 -> catchUp(replica, log.size() - random.nextInt(3), random);
                    default ->
                        append(new ServiceTransaction(List.of(random(random), random(random)), List.of(), false, null));
                }
                while (states.size() <= log.size()) {
                    catchUp(reference, states.size(), new Random(0));
                    states.add(state(reference));
                }
            }
            long end = log.size();
            while (reader.reached < end) {
                int before = log.size();
                for (Replica replica : replicas) {
                    catchUp(replica, log.size(), random);
                }
                reader.read(replicas.get(0), random);
                while (log.size() > before && states.size() <= log.size()) {
                    catchUp(reference, states.size(), new Random(0));
                    states.add(state(reference));
                }
            }
            return reader.lists;
        } finally {
            replicas.forEach(Replica::close);
        }
    }
}
