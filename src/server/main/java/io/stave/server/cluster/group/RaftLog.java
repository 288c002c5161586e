package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.conf.ConfigurationEntry;
import com.alipay.sofa.jraft.conf.ConfigurationManager;
import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.codec.LogEntryDecoder;
import com.alipay.sofa.jraft.entity.codec.LogEntryEncoder;
import com.alipay.sofa.jraft.error.LogEntryCorruptedException;
import com.alipay.sofa.jraft.option.LogStorageOptions;
import com.alipay.sofa.jraft.storage.LogStorage;
import io.stave.Batch;
import io.stave.CorruptionException;
import io.stave.Range;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.server.cluster.machine.StallTimer;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The Raft log of one group, kept in a store that several groups may share. Each key starts with the group number (4
 * bytes), followed by:
 *
 * <pre>
 * index (8)   an entry, in JRaft's encoding
 * 'b'         the bounds: first index, last index (8 each)
 * 'c'         the indices (8 each) of configuration entries, so that startup need not scan the log
 * </pre>
 *
 * <p>The bounds define which entries exist, and are updated in the same batch that puts or drops entries.
 */
public final class RaftLog implements LogStorage {

    private static final Logger LOG = System.getLogger("io.stave");

    /** The maximum size of a batch, unless a single entry is larger. */
    private static final long BATCH_BYTES = 32L << 20;

    /**
     * The term that a leader reports for an unreadable entry whose term is unknown. No entry has this term, so
     * followers reject the append unless they have compacted that entry, and the leader steps back by one. JRaft would
     * read 0 as a compacted log, and throw.
     */
    private static final long UNKNOWN_TERM = -1;

    private final Stave store;
    private final int group;
    private final @Nullable Path directory;
    private final StallTimer appending = new StallTimer();
    private @Nullable LogEntryEncoder encoder;
    private @Nullable LogEntryDecoder decoder;

    private volatile long first = 1;
    private volatile long last;
    private final AtomicLong appended = new AtomicLong();
    private volatile String failure = "";
    private volatile boolean diverged;
    private volatile LongSupplier applied = () -> 0;
    private volatile Consumer<String> damaged = what -> {};

    /** The last entry before a snapshot replaced the whole log. */
    private volatile LogId cut = new LogId();

    /** The terms of the entries appended since startup, keyed by each term's first index. */
    private final ConcurrentNavigableMap<Long, Long> terms = new ConcurrentSkipListMap<>();

    // Guarded by this.
    private @Nullable ReadOnlyStave closedStore;
    private boolean isShutDown;

    /** The indices of the configuration entries. */
    private final TreeSet<Long> changes = new TreeSet<>();

    /**
     * Creates the log.
     *
     * @param store must sync its writes by default; it is not closed with the log
     */
    public RaftLog(Stave store, int group) {
        this(store, group, null);
    }

    /**
     * Creates a log that stays readable after the store is closed, which happens when another group finds that it has
     * failed. If JRaft cannot read an entry's term, it leaks a lock and the node hangs.
     *
     * @param directory the store's directory
     */
    RaftLog(Stave store, int group, @Nullable Path directory) {
        this.store = store;
        this.group = group;
        this.directory = directory;
    }

    private byte[] key(long index) {
        return ByteBuffer.allocate(Integer.BYTES + Long.BYTES)
                .putInt(group)
                .putLong(index)
                .array();
    }

    private byte[] key(char what) {
        return ByteBuffer.allocate(Integer.BYTES + 1)
                .putInt(group)
                .put((byte) what)
                .array();
    }

    @Override
    public boolean init(LogStorageOptions options) {
        encoder = options.getLogEntryCodecFactory().encoder();
        decoder = options.getLogEntryCodecFactory().decoder();
        try {
            byte[] bounds = store.get(key('b'));
            if (bounds != null) {
                ByteBuffer fields = ByteBuffer.wrap(bounds);
                first = fields.getLong();
                last = fields.getLong();
            }
            changes.clear();
            byte[] indices = store.get(key('c'));
            if (indices != null) {
                for (ByteBuffer left = ByteBuffer.wrap(indices); left.hasRemaining(); ) {
                    changes.add(left.getLong());
                }
            }
            for (long index : changes) {
                loadConfiguration(options.getConfigurationManager(), index);
            }
            // Releases before 0.10 delete truncated entries after they have moved the bounds.
            dropIfAny(key(0), key(first));
            dropIfAny(key(last + 1), key('b'));
            return true;
        } catch (StaveException | LogEntryCorruptedException e) {
            LOG.log(Level.ERROR, "cannot open the Raft log: " + e.getMessage());
            return false;
        }
    }

    private void dropIfAny(byte[] from, byte[] to) {
        try (Range.Cursor<byte[]> keys = store.range(from, to).keys()) {
            if (keys.hasNext()) {
                var unused = store.apply(new Batch().dropRange(from, to));
            }
        }
    }

    private void loadConfiguration(ConfigurationManager members, long index) {
        LogEntry entry = getEntry(index);
        if (entry == null) {
            throw new LogEntryCorruptedException("entry " + index + " is missing");
        }
        ConfigurationEntry change = new ConfigurationEntry();
        change.setId(entry.getId().copy());
        change.setConf(new Configuration(entry.getPeers(), entry.getLearners()));
        if (entry.getOldPeers() != null) {
            change.setOldConf(new Configuration(entry.getOldPeers(), entry.getOldLearners()));
        }
        boolean unused = members.add(change);
    }

    /** Deletes everything stored for this group, so that its number can be reused. */
    public void deleteAll() {
        dropIfAny(key(0), key('z'));
    }

    @Override
    public synchronized void shutdown() {
        isShutDown = true; // The shared store is closed by its owner.
        if (closedStore != null) {
            closedStore.close();
        }
    }

    /** How long the current append has been running, in milliseconds; 0 if there is none. */
    long appendingMillis() {
        return appending.millis();
    }

    /** The bytes appended since this log was opened. */
    long appended() {
        return appended.get();
    }

    /** Why a write to the log failed; empty if none has. */
    String failure() {
        return failure;
    }

    @Override
    public long getFirstLogIndex() {
        return first;
    }

    @Override
    public long getLastLogIndex() {
        return last;
    }

    /** The id of the last entry. If a snapshot has replaced the log, this may be an earlier id or an empty one. */
    LogId lastId() {
        LogEntry entry = getEntry(last);
        return entry == null ? cut : entry.getId();
    }

    @Override
    public @Nullable LogEntry getEntry(long index) {
        LogEntryDecoder known = decoder;
        if (index < first || index > last || known == null) {
            return null;
        }
        try {
            byte[] encoded = read(key(index));
            return encoded == null ? null : known.decode(encoded);
        } catch (StaveException e) {
            if (e instanceof CorruptionException) {
                damaged.accept(String.valueOf(e.getMessage()));
            }
            Map.Entry<Long, Long> term = terms.floorEntry(index);
            if (!JRaftInternals.isTermLookup() || (term == null && !JRaftInternals.isReplicatorLookup())) {
                throw new LogEntryCorruptedException("entry " + index + " cannot be read: " + e.getMessage(), e);
            }
            LogEntry empty = new LogEntry(EntryType.ENTRY_TYPE_UNKNOWN);
            empty.setId(new LogId(index, term == null ? UNKNOWN_TERM : term.getValue()));
            return empty;
        }
    }

    /**
     * Sets the listener for corrupt entries. The shared store's own listener cannot tell which group they belong to.
     */
    void onDamage(Consumer<String> listener) {
        damaged = listener;
    }

    private void noteTerm(long index, long term) {
        terms.tailMap(index).clear(); // entries that a leader has overwritten
        Map.Entry<Long, Long> before = terms.lastEntry();
        if (before == null || before.getValue() != term) {
            terms.put(index, term);
        }
    }

    private byte @Nullable [] read(byte[] key) {
        try {
            return store.get(key);
        } catch (StoreClosedException e) {
            synchronized (this) {
                if (directory == null || isShutDown) {
                    throw e;
                }
                if (closedStore == null) {
                    closedStore = Stave.openReadOnly(directory);
                }
                return closedStore.get(key);
            }
        }
    }

    @Override
    @Deprecated
    public long getTerm(long index) {
        LogEntry entry = getEntry(index);
        return entry == null ? 0 : entry.getId().getTerm();
    }

    @Override
    public boolean appendEntry(LogEntry entry) {
        return appendEntries(List.of(entry)) == 1;
    }

    /** Returns 0 unless all entries are durable, in which case JRaft stops this node. */
    @Override
    public int appendEntries(List<LogEntry> entries) {
        LogEntryEncoder known = encoder;
        if (entries.isEmpty() || known == null) {
            return 0;
        }
        long next = entries.get(0).getId().getIndex();
        if (next != last + 1) {
            LOG.log(Level.ERROR, "non-contiguous Raft log append: expected index " + (last + 1) + ", got " + next);
            return 0;
        }
        appending.begin();
        try {
            Batch batch = new Batch();
            for (LogEntry entry : entries) {
                byte[] encoded = known.encode(entry);
                long unused = appended.addAndGet(encoded.length);
                if (batch.bytes() > 0 && batch.bytes() + encoded.length > BATCH_BYTES) {
                    commit(batch, first, next - 1);
                    batch = new Batch();
                }
                noteTerm(next, entry.getId().getTerm());
                batch.put(key(next), encoded);
                if (entry.getType() == EntryType.ENTRY_TYPE_CONFIGURATION) {
                    changes.add(next);
                    addChanges(batch);
                }
                next++;
            }
            commit(batch, first, next - 1);
            return entries.size();
        } catch (StaveException | IllegalArgumentException e) {
            failure = "cannot write the Raft log: " + e.getMessage();
            return 0;
        } finally {
            appending.end();
        }
    }

    private void addChanges(Batch batch) {
        ByteBuffer indices = ByteBuffer.allocate(Long.BYTES * changes.size());
        changes.forEach(indices::putLong);
        batch.put(key('c'), indices.array());
    }

    /** Writes and syncs a batch together with the new bounds. */
    private void commit(Batch batch, long newFirst, long newLast) {
        batch.put(
                key('b'),
                ByteBuffer.allocate(2 * Long.BYTES)
                        .putLong(newFirst)
                        .putLong(newLast)
                        .array());
        var unused = store.apply(batch);
        first = newFirst;
        last = newLast;
    }

    /** Moves the bounds, and drops the entries outside them. */
    private boolean cut(long newFirst, long newLast) {
        try {
            Batch batch = new Batch();
            drop(batch, first, Math.min(newFirst, last + 1));
            drop(batch, Math.max(newLast + 1, first), last + 1);
            if (changes.removeIf(index -> index < newFirst || index > newLast)) {
                addChanges(batch);
            }
            commit(batch, newFirst, newLast);
            return true;
        } catch (StoreClosedException e) {
            return false; // The node is stopping, or reopening the log.
        } catch (StaveException e) {
            LOG.log(Level.ERROR, "cannot truncate the Raft log: " + e.getMessage());
            return false;
        }
    }

    private void drop(Batch batch, long from, long to) {
        if (from < to) {
            batch.dropRange(key(from), key(to));
        }
    }

    /** Refuses to truncate applied entries. A leader that tries to was elected by nodes that have lost them. */
    void protectApplied(LongSupplier upTo) {
        applied = upTo;
    }

    /** Whether a leader has tried to overwrite applied entries. */
    boolean hasDiverged() {
        return diverged;
    }

    /** Also advances the last index if the snapshot extends beyond it. */
    @Override
    public boolean truncatePrefix(long firstKept) {
        if (firstKept > last) {
            cut = lastId();
        }
        return firstKept <= first || cut(firstKept, Math.max(last, firstKept - 1));
    }

    @Override
    public boolean truncateSuffix(long lastKept) {
        if (lastKept < Math.min(last, applied.getAsLong())) {
            failure =
                    "the leader's log conflicts with entries that this node has applied, from index " + (lastKept + 1);
            diverged = true;
            return false;
        }
        return lastKept >= last || cut(first, lastKept);
    }

    @Override
    public boolean reset(long next) {
        return cut(next, next - 1);
    }
}
