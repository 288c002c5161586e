package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.CorruptionException;
import io.stave.Snapshot;
import io.stave.StaveException;
import io.stave.server.cluster.wire.Network;
import io.stave.server.replica.Log;
import io.stave.server.replica.Replica;
import io.stave.server.replica.ReplicaDigest;
import io.stave.server.replica.codec.TransactionForm;
import io.stave.server.service.Condition;
import io.stave.server.service.Key;
import io.stave.server.service.MemberState.Data;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Transaction.Requirement;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Compares what the disks of the members return. An entry of the log asks for it: each replica takes its data as it is
 * at that very entry, and computes a digest beside its work. The members tell each other what came out, and each judges
 * by itself: data that is not that of a majority is wrong.
 */
public final class Comparison {

    private static final Logger LOG = System.getLogger("io.stave");

    /**
     * Asks for it. A transaction without commands, and with a requirement that always holds: whoever does not know it
     * applies it all the same.
     */
    public static final Transaction REQUEST = new Transaction(
            List.of(),
            List.of(new Requirement(
                    Key.of(Namespace.DEFAULT, "compare the replicas".getBytes(StandardCharsets.US_ASCII)),
                    Condition.NONE)),
            false,
            null);

    private static final byte[] ENTRY = TransactionForm.encode(REQUEST);

    /** One begins when this many times the work of the last has passed, so that all cost a hundredth of the time. */
    private static final int REST = 100;

    private static final long SHORTEST_REST_NANOS = TimeUnit.MINUTES.toNanos(10);

    /** After so many bytes the digest rests for three times as long as they took. */
    private static final int STEP_BYTES = 1 << 20;

    private static final int REST_AFTER_STEP = 3;

    /** It hurries when so many keys have changed meanwhile: a snapshot ends at 64 MiB of them. */
    private static final long MOST_MEMORY = 32L << 20;

    /**
     * What came out on one node, for the data at an entry of the log: 0 if there is nothing yet, and empty if nothing.
     */
    public record Result(long index, String digest) {}

    private volatile Result last = new Result(0, "");
    private volatile long begun = System.nanoTime();
    private volatile long work;

    /** The latest entry that has asked. */
    private volatile long wanted;

    /** What was judged of a member, at which entry, and when in milliseconds since 1970. */
    public record Verdict(Data data, long index, long time) {}

    private static final Verdict NONE = new Verdict(Data.NOT_COMPARED, 0, 0);

    /** They stay until a member is compared again. */
    private final Map<PeerId, Verdict> verdicts = new ConcurrentHashMap<>();

    private volatile long equalSince;

    // Guarded by this: the entries at which all were equal, and at which a difference was logged.
    private long equalIndex;
    private long logged;

    /** Whether an entry of the log asks for a comparison. */
    public static boolean isAskedFor(ByteBuffer entry) {
        if (entry.remaining() != ENTRY.length) {
            return false;
        }
        byte[] copy = new byte[ENTRY.length];
        entry.duplicate().get(copy);
        TransactionForm.stamp(copy, 0);
        return Arrays.equals(copy, ENTRY);
    }

    /** Whether it is time for the next one. */
    public boolean isDue() {
        return System.nanoTime() - begun > Math.max(SHORTEST_REST_NANOS, REST * work);
    }

    /** Appends to the log that all are to compare. */
    public CompletableFuture<Outcome> ask(Log log) {
        begun = System.nanoTime();
        return log.append(REQUEST);
    }

    /** Begins with the digest. For the thread that applies the log, when the store has all up to this entry. */
    void begin(long index, Replica replica) {
        begun = System.nanoTime();
        wanted = index;
        try {
            Snapshot data = replica.snapshot();
            Network.threads("stave-digest")
                    .newThread(() -> compute(index, data))
                    .start();
        } catch (ServiceException e) {
            LOG.log(Level.WARNING, "this node's data was not compared with that of the others: " + e.getMessage());
        }
    }

    private void compute(long index, Snapshot data) {
        Pace pace = new Pace(index, data);
        try (data) {
            last = new Result(index, ReplicaDigest.of(data, pace::read));
        } catch (CancellationException e) {
            // The next one has begun.
        } catch (CorruptionException e) {
            // The store has told its listener, and this node is stopped.
            last = new Result(index, "");
        } catch (StaveException e) {
            last = new Result(index, "");
            LOG.log(Level.INFO, "this node's data was not compared with that of the others: " + e.getMessage());
        }
        work = pace.work;
    }

    /** Leaves most of the time to clients. */
    private final class Pace {
        private final long index;
        private final Snapshot data;
        private long bytes;
        private long start = System.nanoTime();
        private long work;

        Pace(long index, Snapshot data) {
            this.index = index;
            this.data = data;
        }

        void read(long more) {
            bytes += more;
            if (bytes < STEP_BYTES) {
                return;
            }
            long took = System.nanoTime() - start;
            work += took;
            if (data.undoBytes() < MOST_MEMORY) {
                try {
                    TimeUnit.NANOSECONDS.sleep(REST_AFTER_STEP * took);
                } catch (InterruptedException e) {
                    throw new CancellationException();
                }
            }
            if (wanted != index) {
                throw new CancellationException();
            }
            bytes = 0;
            start = System.nanoTime();
        }
    }

    /** What came out last on this node. */
    public Result last() {
        return last;
    }

    /** What is known of a member's data. */
    public Verdict verdict(PeerId member) {
        return verdicts.getOrDefault(member, NONE);
    }

    /** When all members were last found equal, in milliseconds since 1970; 0 if never. */
    public long equalSince() {
        return equalSince;
    }

    /**
     * Judges by what the members have found.
     *
     * @param found what each of them says, or nothing yet
     * @param now in milliseconds since 1970
     * @return whether a majority agrees, so that who differs from it is wrong
     */
    public synchronized boolean judge(Map<PeerId, Result> found, long now) {
        verdicts.keySet().retainAll(found.keySet());
        long index = found.values().stream().mapToLong(Result::index).max().orElse(0);
        if (index == 0) {
            return false;
        }
        Map<String, Integer> votes = new HashMap<>();
        found.values().stream()
                .filter(result -> result.index() == index && !result.digest().isEmpty())
                .forEach(result -> votes.merge(result.digest(), 1, Integer::sum));
        if (votes.isEmpty()) {
            return false;
        }
        int all = votes.values().stream().mapToInt(Integer::intValue).sum();
        String most =
                Collections.max(votes.entrySet(), Map.Entry.comparingByValue()).getKey();
        boolean decided = votes.getOrDefault(most, 0) > found.size() / 2;
        if (!decided && (all < found.size() || votes.size() == 1)) {
            return false;
        }
        found.forEach((member, result) -> {
            if (result.index() == index && !result.digest().isEmpty()) {
                Data data = decided && result.digest().equals(most) ? Data.EQUAL : Data.DIFFERENT;
                Verdict before = verdict(member);
                if (before.index() != index || before.data() != data) {
                    verdicts.put(member, new Verdict(data, index, now));
                }
            }
        });
        if (votes.size() == 1 && all == found.size() && index != equalIndex) {
            equalIndex = index;
            equalSince = now;
        }
        if (votes.size() > 1 && logged != index) {
            logged = index;
            LOG.log(Level.ERROR, describe(decided, index));
        }
        return decided;
    }

    private String describe(boolean decided, long index) {
        if (!decided) {
            return "the replicas differ at entry " + index + " of the log, and no majority agrees: compare them with a "
                    + "backup, and remove those that are wrong";
        }
        List<String> different = verdicts.entrySet().stream()
                .filter(verdict -> verdict.getValue().data() == Data.DIFFERENT)
                .map(verdict -> verdict.getKey().getEndpoint().toString())
                .toList();
        return "the data of " + String.join(", ", different) + " is not that of the majority, as compared at entry "
                + index + " of the log: remove it from the cluster, empty its directory, and let it join again";
    }
}
