package io.stave.server.cluster.node;

import io.stave.CorruptionException;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.Options;
import io.stave.Range;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StaveReader;
import io.stave.StoreFailedException;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Command;
import io.stave.server.service.HandOff;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Idempotency;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The on-disk queue of hand-offs: writes that a node accepted while it could not reach the leader. They stay here until
 * they are in the log, and only the newest one per key is kept. Those that the log rejects as too late stay until an
 * operator applies or drops them.
 *
 * <p>The first byte of a key gives the kind of record. 0, followed by the written key, is a pending hand-off. 1,
 * followed by the {@code Item#id}, is a rejected one. 2, followed by the id, marks a peer's hand-off whose copy this
 * node has already processed, and is kept until that peer knows.
 */
public final class HandOffStore implements AutoCloseable {

    private static final long MAX_BYTES = 1L << 30;

    private static final byte WAITING = 0;
    private static final byte REFUSED = 1;
    private static final byte DONE = 2;

    /** Stored as the {@link Item#refusal} of a done marker. */
    private static final String IS_DONE = "done";

    /** A page ends once it reaches this size. */
    private static final long PAGE_BYTES = 4 << 20;

    /**
     * One hand-off.
     *
     * @param node the id of the node that accepted it
     * @param refusal why it was rejected; empty while it is pending
     * @param transaction delivers it to the log. It is idempotent, however often and from whichever node it is sent
     */
    public record Item(String node, String refusal, ServiceTransaction transaction) {

        private static final byte FORMAT = 1;

        /** Not valid text, so it cannot collide with a client's idempotency key. */
        private static final byte PREFIX = (byte) 0xFF;

        private static final int DIGEST_LENGTH = 32;

        /** Creates an item for a newly accepted write. */
        public static Item of(String node, HandOff write) {
            byte[] id = ByteBuffer.allocate(1 + Long.BYTES)
                    .put(PREFIX)
                    .putLong(ThreadLocalRandom.current().nextLong())
                    .array();
            Idempotency once = new Idempotency(Namespace.DEFAULT, id, new byte[DIGEST_LENGTH]);
            return new Item(node, "", new ServiceTransaction(List.of(write), List.of(), false, once));
        }

        public HandOff write() {
            return (HandOff) transaction.commands().get(0);
        }

        /** {@return a copy with another acceptance time} */
        private Item at(long taken) {
            return at(taken, write().sure());
        }

        /**
         * {@return a copy with another acceptance time}
         *
         * @param sure whether that time is reliable enough to compare with others
         */
        public Item at(long taken, boolean sure) {
            HandOff moved = write().at(taken, sure);
            return new Item(
                    node, refusal, new ServiceTransaction(List.of(moved), List.of(), false, transaction.idempotency()));
        }

        private byte[] name() {
            Idempotency once = transaction.idempotency();
            return once == null ? new byte[0] : once.key();
        }

        /** {@return the id in hexadecimal} */
        public String id() {
            return HexFormat.of().formatHex(name(), 1, 1 + Long.BYTES);
        }

        /** {@return the encoding used on disk and on the wire} */
        public byte[] encode() {
            ByteArrayOutputStream bytes = new ByteArrayOutputStream();
            try (DataOutputStream out = new DataOutputStream(bytes)) {
                out.writeByte(FORMAT);
                out.writeUTF(node);
                out.writeUTF(refusal);
                out.write(TransactionCodec.encode(transaction));
            } catch (IOException e) {
                throw new UncheckedIOException("in-memory write failed", e);
            }
            return bytes.toByteArray();
        }

        /** The inverse of {@link #encode}. */
        public static Item decode(byte[] encoded) {
            try (DataInputStream in = new DataInputStream(new ByteArrayInputStream(encoded))) {
                if (in.readByte() == FORMAT) {
                    return new Item(in.readUTF(), in.readUTF(), TransactionCodec.read(in.readAllBytes()));
                }
            } catch (IOException e) {
                // Reported below.
            }
            throw new ServiceException(Reason.DAMAGED, "a hand-off has an unknown format");
        }

        /** The done marker for this item, without the value. */
        private Item done() {
            HandOff write =
                    new HandOff(new Command.Delete(write().key()), write().taken(), write().since(), write().known());
            return new Item(
                    node, IS_DONE, new ServiceTransaction(List.of(write), List.of(), false, transaction.idempotency()));
        }

        private byte kind() {
            return refusal.isEmpty() ? WAITING : refusal.equals(IS_DONE) ? DONE : REFUSED;
        }

        private byte[] storageKey() {
            byte[] rest = refusal.isEmpty() ? write().key().stored() : name();
            return ByteBuffer.allocate(1 + rest.length).put(kind()).put(rest).array();
        }
    }

    private final Path directory;
    private final long maxBytes;
    private final BiFunction<Path, Options, Stave> opener;
    private final AtomicInteger waiting = new AtomicInteger();
    private final AtomicInteger refused = new AtomicInteger();
    private final AtomicInteger done = new AtomicInteger();
    private final AtomicLong bytes = new AtomicLong();
    private @Nullable Stave store;
    private boolean closed;

    /** Whether the store found at startup has been opened. */
    private volatile boolean isLoaded = true;

    private volatile boolean isDamaged;

    /** The directory is created on the first write. */
    public HandOffStore(Path directory) {
        this(directory, MAX_BYTES);
    }

    public HandOffStore(Path directory, long maxBytes) {
        this(directory, maxBytes, Stave::open);
    }

    /**
     * Creates the queue.
     *
     * @param opener opens the store in the directory
     */
    public HandOffStore(Path directory, long maxBytes, BiFunction<Path, Options, Stave> opener) {
        this.directory = directory;
        this.maxBytes = maxBytes;
        this.opener = opener;
    }

    /** {@return the directory, which exists only if there has been a hand-off} */
    public Path directory() {
        return directory;
    }

    /**
     * Opens the existing store. May be retried after a failure.
     *
     * @throws ServiceException if it cannot be read
     */
    public void open() {
        isLoaded = false;
        Stave unused = translateErrors(this::store);
    }

    /** {@return whether {@link #open} has succeeded, or there was nothing to open} */
    public boolean isLoaded() {
        return isLoaded;
    }

    /** {@return whether every item is readable; a peer may have a copy of one that is not} */
    public boolean isIntact() {
        return isLoaded && !isDamaged;
    }

    /** Returns the store, reopening it if it has failed. */
    private synchronized Stave store() {
        Stave known = store;
        if (known != null && known.health().writable()) {
            return known;
        }
        if (closed) {
            throw new ServiceException(Reason.UNAVAILABLE, "this node is being stopped");
        }
        release();
        Stave opened = opener.apply(directory, Options.defaults().durability(Durability.SYNC));
        waiting.set(0);
        refused.set(0);
        done.set(0);
        bytes.set(0);
        try (Range.Cursor<Entry> all = opened.range(null, null).entries()) {
            for (Entry entry = next(all, this::damaged); entry != null; entry = next(all, this::damaged)) {
                count(entry.key(), 1, entry.value().length);
            }
        } catch (RuntimeException e) {
            opened.close();
            throw e;
        }
        store = opened;
        isLoaded = true;
        return opened;
    }

    private void damaged() {
        isDamaged = true;
    }

    /** The next readable entry, or null at the end. */
    private static @Nullable Entry next(Range.Cursor<Entry> entries, Runnable damaged) {
        while (true) {
            try {
                return entries.hasNext() ? entries.next() : null;
            } catch (CorruptionException e) {
                damaged.run();
                byte[] unused = entries.skipDamage();
            }
        }
    }

    private void count(byte[] place, int change, long length) {
        int unused = (place[0] == WAITING ? waiting : place[0] == REFUSED ? refused : done).addAndGet(change);
        long unusedToo = bytes.addAndGet(change * (place.length + length));
    }

    private static <T extends @Nullable Object> T translateErrors(Supplier<T> step) {
        try {
            return step.get();
        } catch (RuntimeException | OutOfMemoryError e) {
            throw ServiceException.refusal(e);
        }
    }

    /**
     * Durably stores an item, unless a newer one is pending for its key.
     *
     * @throws ServiceException if there is no space
     */
    public void add(Item item) {
        Item unused = add(item, false);
    }

    /**
     * Durably stores a write that this node accepts. It becomes the newest for its key, regardless of the clock.
     *
     * @return the stored item
     */
    public Item accept(String node, HandOff write) {
        return add(Item.of(node, write), true);
    }

    private Item add(Item given, boolean isNewest) {
        byte[] place = given.storageKey();
        return translateErrors(() -> {
            while (true) {
                Entry before = store().getEntry(place);
                long last =
                        before == null ? 0 : Item.decode(before.value()).write().taken();
                if (last >= given.write().taken() && !isNewest) {
                    return given;
                }
                Item item = last < given.write().taken() ? given : given.at(last + 1);
                byte[] value = item.encode();
                if (item.refusal().isEmpty() && bytes.get() + place.length + value.length > maxBytes) {
                    throw new ServiceException(
                            Reason.DISK_FULL,
                            "this node's hand-off queue is full (" + maxBytes
                                    + " bytes) until it reaches the leader; nothing was written");
                }
                long version = before == null ? Stave.NO_VERSION : before.version();
                if (replace(place, version, value)) {
                    if (before != null) {
                        count(place, -1, before.value().length);
                    }
                    count(place, 1, value.length);
                    return item;
                }
            }
        });
    }

    private boolean replace(byte[] place, long version, byte[] value) {
        try {
            return store().compareAndSet(place, version, value) != Stave.NO_VERSION;
        } catch (StoreFailedException e) {
            // The record may be on disk although the fsync failed, and would then be delivered later.
            throw new ServiceException(
                    Reason.OUTCOME_UNKNOWN,
                    "this node's disk has failed during this write, which may or may not take effect: "
                            + e.getMessage(),
                    e);
        }
    }

    /** {@return the pending item for a key, or null} */
    public @Nullable Item get(NamespacedKey key) {
        byte[] place = ByteBuffer.allocate(1 + key.stored().length)
                .put(WAITING)
                .put(key.stored())
                .array();
        byte[] found = waiting.get() == 0 ? null : translateErrors(() -> store().get(place));
        return found == null ? null : Item.decode(found);
    }

    /** {@return a page of pending items in key order, starting after {@code after} if it is given} */
    public List<Item> waiting(@Nullable Item after, int limit) {
        return waiting.get() == 0
                ? List.of()
                : translateErrors(() -> page(store(), WAITING, after, limit, this::damaged));
    }

    /** {@return a page of rejected items, starting after {@code after} if it is given} */
    public List<Item> refused(@Nullable Item after, int limit) {
        return refused.get() == 0
                ? List.of()
                : translateErrors(() -> page(store(), REFUSED, after, limit, this::damaged));
    }

    /** {@return the rejected item with this {@link Item#id}, or null} */
    public @Nullable Item refused(String id) {
        if (refused.get() == 0 || !id.matches("[0-9a-f]{" + 2 * Long.BYTES + "}")) {
            return null;
        }
        byte[] place = ByteBuffer.allocate(2 + Long.BYTES)
                .put(REFUSED)
                .put(Item.PREFIX)
                .put(HexFormat.of().parseHex(id))
                .array();
        byte[] found = translateErrors(() -> store().get(place));
        return found == null ? null : Item.decode(found);
    }

    private static List<Item> page(StaveReader store, byte kind, @Nullable Item after, int limit, Runnable damaged) {
        Range range = store.prefix(new byte[] {kind});
        List<Item> items = new ArrayList<>();
        long length = 0;
        try (Range.Cursor<Entry> entries = (after == null ? range : range.after(after.storageKey())).entries()) {
            while (length < PAGE_BYTES && items.size() < limit) {
                Entry entry = next(entries, damaged);
                if (entry == null) {
                    break;
                }
                items.add(Item.decode(entry.value()));
                length += entry.value().length;
            }
        }
        return items;
    }

    /**
     * Reads up to {@code limit} items from a directory that may be in use: first the rejected ones, then the pending.
     */
    public static List<Item> read(Path directory, int limit) {
        try (StaveReader store = Stave.openReadOnly(directory)) {
            List<Item> items = page(store, REFUSED, null, limit, () -> {});
            items.addAll(page(store, WAITING, null, limit - items.size(), () -> {}));
            return items;
        }
    }

    /**
     * Moves a pending item to the rejected ones.
     *
     * @return false if a newer item has replaced it, so that the rejection is irrelevant
     */
    public boolean refuse(Item item, String why) {
        Item waits = get(item.write().key());
        boolean matters = waits != null && waits.id().equals(item.id());
        if (matters) {
            add(new Item(item.node(), why, item.transaction()));
            remove(item);
        }
        return matters;
    }

    /** {@return a page of done markers, starting after {@code after} if it is given} */
    public List<Item> done(@Nullable Item after, int limit) {
        return done.get() == 0 ? List.of() : translateErrors(() -> page(store(), DONE, after, limit, this::damaged));
    }

    /** Replaces an item with a done marker, because its originating node may be down and deliver it again later. */
    public void finish(Item item) {
        add(item.done());
        remove(item);
    }

    /** Removes an item, unless a newer one has replaced it. */
    public void remove(Item item) {
        byte[] place = item.storageKey();
        boolean unused = translateErrors(() -> {
            Entry known = store().getEntry(place);
            if (known == null || !Item.decode(known.value()).id().equals(item.id())) {
                return false;
            }
            boolean removed = store().delete(place, known.version()) != Stave.NO_VERSION;
            if (removed) {
                count(place, -1, known.value().length);
            }
            return removed;
        });
    }

    public int waitingCount() {
        return waiting.get();
    }

    /** {@return the number of done markers for other nodes' hand-offs} */
    public int doneCount() {
        return done.get();
    }

    public int refusedCount() {
        return refused.get();
    }

    @Override
    public synchronized void close() {
        closed = true;
        release();
    }

    private void release() {
        Stave known = store;
        store = null;
        if (known != null) {
            try {
                known.close();
            } catch (StaveException e) {
                // It is closed regardless.
            }
        }
    }
}
