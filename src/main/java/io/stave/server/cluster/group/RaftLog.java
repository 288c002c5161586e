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
import io.stave.Durability;
import io.stave.Range;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.WriteOptions;
import io.stave.server.cluster.machine.Progress;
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
 * The log of a Raft group in a store, which several groups may share. Each key begins with the number of the group (4):
 *
 * <pre>
 * index (8)   an entry, as the engine encodes it
 * 'b'         the bounds: first index, last index (8 each)
 * 'c'         the indices (8 each) of the entries that change the members, so that a start need not read the whole log
 * </pre>
 *
 * <p>The bounds say which entries exist, and change in the same batch as what they are about. What lies outside of them
 * is garbage: it is deleted afterwards, or by the next start.
 */
public final class RaftLog implements LogStorage {

    private static final Logger LOG = System.getLogger("io.stave");

    /** So many bytes go into a batch at most, beside one entry. */
    private static final long BATCH_BYTES = 32L << 20;

    private static final int DELETED_TOGETHER = 10_000;

    /**
     * What a leader tells followers of an unreadable entry whose term is not known. No entry has this term, so they
     * refuse unless they have cut that entry, and the leader goes back by one. It would take 0 for a log that was cut,
     * and throw.
     */
    private static final long UNKNOWN_TERM = -1;

    private static final WriteOptions UNFORCED = WriteOptions.defaults().durability(Durability.OS);

    private final Stave store;
    private final int group;
    private final @Nullable Path directory;
    private final Progress appending = new Progress();
    private @Nullable LogEntryEncoder encoder;
    private @Nullable LogEntryDecoder decoder;

    private volatile long first = 1;
    private volatile long last;
    private final AtomicLong appended = new AtomicLong();
    private volatile String failure = "";
    private volatile boolean contradicted;
    private volatile LongSupplier applied = () -> 0;
    private volatile Consumer<String> damaged = what -> {};

    /** The last entry that a snapshot has taken the place of, if there is none behind it. */
    private volatile LogId cut = new LogId();

    /** From which index on the entries that were appended since the start have which term. */
    private final ConcurrentNavigableMap<Long, Long> terms = new ConcurrentSkipListMap<>();

    // Guarded by this.
    private @Nullable ReadOnlyStave closedStore;
    private boolean isShutDown;

    /** The indices of the entries that change the members. */
    private final TreeSet<Long> changes = new TreeSet<>();

    /**
     * Creates the log.
     *
     * @param store whose writes are forced; it is not closed with the log
     */
    public RaftLog(Stave store, int group) {
        this(store, group, null);
    }

    /**
     * Creates one whose entries can still be read when the store is closed, as it is when another group has found it
     * stopped. If the engine cannot learn the term of an entry, it keeps a lock for ever, and the node hangs.
     *
     * @param directory of the store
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
                tell(options.getConfigurationManager(), index);
            }
            delete(store.range(key(0), key(first)));
            delete(store.range(key(last + 1), key('b')));
            return true;
        } catch (StaveException | LogEntryCorruptedException e) {
            LOG.log(Level.ERROR, "the log of the cluster cannot be opened: " + e.getMessage());
            return false;
        }
    }

    private void tell(ConfigurationManager members, long index) {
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

    /** Deletes all that is there of the group, for another one that gets its number, or none. */
    public void forget() {
        delete(store.prefix(ByteBuffer.allocate(Integer.BYTES).putInt(group).array()));
    }

    @Override
    public synchronized void shutdown() {
        isShutDown = true; // Whoever has opened the store closes it.
        if (closedStore != null) {
            closedStore.close();
        }
    }

    /** How long the entries have been under way that are being appended, in milliseconds; 0 if there are none. */
    long appendingMillis() {
        return appending.millis();
    }

    /** How many bytes of entries were appended since this was opened. */
    long appended() {
        return appended.get();
    }

    /** Why the store did not take entries; empty if it did. */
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

    /** The last entry; if a snapshot has taken its place, it may be an earlier one, or none. */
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
            if (!JRaftInternals.asksForTerm() || (term == null && !JRaftInternals.asksForFollower())) {
                throw new LogEntryCorruptedException("entry " + index + " cannot be read: " + e.getMessage(), e);
            }
            LogEntry empty = new LogEntry(EntryType.ENTRY_TYPE_UNKNOWN);
            empty.setId(new LogId(index, term == null ? UNKNOWN_TERM : term.getValue()));
            return empty;
        }
    }

    /** Says who hears of damaged entries: the store is shared, and its listener does not know whose they are. */
    void onDamage(Consumer<String> listener) {
        damaged = listener;
    }

    private void noteTerm(long index, long term) {
        terms.tailMap(index).clear(); // of entries that a leader has replaced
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

    /** Returns 0 if not all are durable; the engine then stops this node. */
    @Override
    public int appendEntries(List<LogEntry> entries) {
        LogEntryEncoder known = encoder;
        if (entries.isEmpty() || known == null) {
            return 0;
        }
        long next = entries.get(0).getId().getIndex();
        if (next != last + 1) {
            LOG.log(Level.ERROR, "entry " + next + " cannot follow entry " + last + " of the cluster's log");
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
            failure = "the log of the cluster cannot be written: " + e.getMessage();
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

    /** Has the store take a batch and force it, as is its default. After that the log has these bounds. */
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

    /** Changes the bounds, and then deletes what is outside. */
    private boolean cut(long newFirst, long newLast) {
        long oldFirst = first;
        long end = last + 1;
        try {
            Batch batch = new Batch();
            if (changes.removeIf(index -> index < newFirst || index > newLast)) {
                addChanges(batch);
            }
            commit(batch, newFirst, newLast);
            delete(oldFirst, Math.min(newFirst, end));
            delete(Math.max(newLast + 1, oldFirst), end);
            return true;
        } catch (StoreClosedException e) {
            return false; // The next start does it.
        } catch (StaveException e) {
            LOG.log(Level.ERROR, "the log of the cluster cannot be cut: " + e.getMessage());
            return false;
        }
    }

    private void delete(long from, long to) {
        for (long next = from; next < to; ) {
            Batch batch = new Batch();
            for (long end = Math.min(to, next + DELETED_TOGETHER); next < end; next++) {
                batch.delete(key(next));
            }
            var unused = store.apply(batch, UNFORCED);
        }
    }

    /** Deletes what a crash has left. */
    private void delete(Range garbage) {
        try (Range.Cursor<byte[]> keys = garbage.keys()) {
            while (keys.hasNext()) {
                long unused = store.delete(keys.next(), UNFORCED);
            }
        }
    }

    /**
     * Says up to which entry the log is applied: a leader that wants others in their place was elected by nodes that
     * have forgotten them.
     */
    void keep(LongSupplier upTo) {
        applied = upTo;
    }

    /** Whether a leader wanted that. */
    boolean isContradicted() {
        return contradicted;
    }

    /** Also moves the end, where a snapshot reaches beyond it. */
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
            failure = "the leader has other entries of the log than this node has applied, from " + (lastKept + 1)
                    + " on";
            contradicted = true;
            return false;
        }
        return lastKept >= last || cut(first, lastKept);
    }

    @Override
    public boolean reset(long next) {
        return cut(next, next - 1);
    }
}
