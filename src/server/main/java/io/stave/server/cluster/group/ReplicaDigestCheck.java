package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.CorruptionException;
import io.stave.Snapshot;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.replica.Replica;
import io.stave.server.replica.ReplicaDigest;
import io.stave.server.replica.TransactionLog;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Condition;
import io.stave.server.service.MemberState.Data;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.ServiceTransaction.Requirement;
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
 * Detects diverged or corrupted replicas by comparing digests of their data. A log entry triggers the check: each
 * replica takes a snapshot at exactly that index and digests it in the background. Members exchange the digests and
 * evaluate them independently. Data that differs from the majority's is considered wrong.
 */
public final class ReplicaDigestCheck {

    private static final Logger LOG = System.getLogger("io.stave");

    /**
     * The trigger entry. It has no commands and a condition that always holds, so a release that does not recognize it
     * applies it as a no-op.
     */
    public static final ServiceTransaction REQUEST = new ServiceTransaction(
            List.of(),
            List.of(new Requirement(
                    NamespacedKey.of(Namespace.DEFAULT, "compare the replicas".getBytes(StandardCharsets.US_ASCII)),
                    Condition.NONE)),
            false,
            null);

    private static final byte[] ENTRY = TransactionCodec.encode(REQUEST);

    /** The interval between checks as a multiple of the last one's work, which limits their cost to 1% of the time. */
    private static final int INTERVAL_FACTOR = 100;

    private static final long MIN_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(10);

    /** After each step of this size, the digest sleeps three times as long as the step took. */
    private static final int STEP_BYTES = 1 << 20;

    private static final int SLEEP_FACTOR = 3;

    /** Throttling stops when the snapshot's undo log reaches this size, to limit its further growth. */
    private static final long MAX_UNDO_BYTES = 32L << 20;

    /**
     * One node's digest of its data at a log index. The index is 0 before the first check, and the digest is empty if
     * it could not be computed.
     */
    public record Result(long index, String digest) {}

    private volatile Result last = new Result(0, "");
    private volatile long begun = System.nanoTime();
    private volatile long work;

    /** The index of the latest trigger entry. */
    private volatile long requestedIndex;

    /** The verdict on a member's data, with the log index and the time in epoch milliseconds. */
    public record Verdict(Data data, long index, long time) {}

    private static final Verdict NONE = new Verdict(Data.NOT_COMPARED, 0, 0);

    /** A verdict stands until the member is compared again. */
    private final Map<PeerId, Verdict> verdicts = new ConcurrentHashMap<>();

    private volatile long equalSince;

    // Guarded by this: the last index at which all members were equal, and the last for which a difference was logged.
    private long equalIndex;
    private long logged;

    /** Whether a log entry is the trigger for a comparison. */
    public static boolean isRequest(ByteBuffer entry) {
        if (entry.remaining() != ENTRY.length) {
            return false;
        }
        byte[] copy = new byte[ENTRY.length];
        entry.duplicate().get(copy);
        TransactionCodec.stamp(copy, 0);
        return Arrays.equals(copy, ENTRY);
    }

    public boolean isDue() {
        return System.nanoTime() - begun > Math.max(MIN_INTERVAL_NANOS, INTERVAL_FACTOR * work);
    }

    /** Appends the trigger entry to the log. */
    public CompletableFuture<Outcome> propose(TransactionLog log) {
        begun = System.nanoTime();
        return log.append(REQUEST);
    }

    /** Starts computing the digest. Called on the apply thread, once the store has everything up to {@code index}. */
    void begin(long index, Replica replica) {
        begun = System.nanoTime();
        requestedIndex = index;
        try {
            Snapshot data = replica.snapshot();
            PeerNetwork.threads("stave-digest")
                    .newThread(() -> compute(index, data))
                    .start();
        } catch (ServiceException e) {
            LOG.log(Level.WARNING, "cannot compare this node's data with that of its peers: " + e.getMessage());
        }
    }

    private void compute(long index, Snapshot data) {
        Throttle throttle = new Throttle(index, data);
        try (data) {
            last = new Result(index, ReplicaDigest.of(data, throttle::read));
        } catch (CancellationException e) {
            // Superseded by a newer check.
        } catch (CorruptionException e) {
            // The store has notified its listener, which has this replica rebuilt.
            last = new Result(index, "");
        } catch (StaveException e) {
            last = new Result(index, "");
            LOG.log(
                    e instanceof StoreClosedException ? Level.INFO : Level.WARNING,
                    "cannot compare this node's data with that of its peers: " + e.getMessage());
        }
        work = throttle.work;
    }

    /** Throttles the digest to leave most of the time to clients. */
    private final class Throttle {
        private final long index;
        private final Snapshot data;
        private long bytes;
        private long start = System.nanoTime();
        private long work;

        Throttle(long index, Snapshot data) {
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
            // Otherwise the next check would become due, and cancel a long first one.
            ReplicaDigestCheck.this.work = Math.max(ReplicaDigestCheck.this.work, work);
            if (data.undoBytes() < MAX_UNDO_BYTES) {
                try {
                    TimeUnit.NANOSECONDS.sleep(SLEEP_FACTOR * took);
                } catch (InterruptedException e) {
                    throw new CancellationException();
                }
            }
            if (requestedIndex != index) {
                throw new CancellationException();
            }
            bytes = 0;
            start = System.nanoTime();
        }
    }

    /** This node's latest digest. */
    public Result last() {
        return last;
    }

    public Verdict verdict(PeerId member) {
        return verdicts.getOrDefault(member, NONE);
    }

    /** When all members were last found equal, in epoch milliseconds; 0 if never. */
    public long equalSince() {
        return equalSince;
    }

    /**
     * Updates the verdicts from the members' digests.
     *
     * @param found each member's latest result
     * @param now in epoch milliseconds
     * @return whether a majority agrees, so that members that differ from it are known to be wrong
     */
    public synchronized boolean evaluate(Map<PeerId, Result> found, long now) {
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
        String mostCommon =
                Collections.max(votes.entrySet(), Map.Entry.comparingByValue()).getKey();
        boolean decided = votes.getOrDefault(mostCommon, 0) > found.size() / 2;
        if (!decided && (all < found.size() || votes.size() == 1)) {
            return false;
        }
        found.forEach((member, result) -> {
            if (result.index() == index && !result.digest().isEmpty()) {
                Data data = decided && result.digest().equals(mostCommon) ? Data.EQUAL : Data.DIFFERENT;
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
                    + "backup and remove the wrong ones";
        }
        List<String> different = verdicts.entrySet().stream()
                .filter(verdict -> verdict.getValue().data() == Data.DIFFERENT)
                .map(verdict -> verdict.getKey().getEndpoint().toString())
                .toList();
        return "the data of " + String.join(", ", different) + " differs from the majority's at entry " + index
                + " of the log: remove it from the cluster, empty its directory, and let it join again";
    }
}
