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
import io.stave.server.replica.codec.TransactionForm;
import io.stave.server.service.Command;
import io.stave.server.service.HandOff;
import io.stave.server.service.Key;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Idempotency;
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
 * Writes that nodes have taken while they could not reach who leads the cluster, on the disk of one of them. They wait
 * there until they are in the log; those that come too late stay until somebody decides about them. Of each key only
 * the newest waits.
 *
 * <p>What waits lies under 0 and the key as the cluster stores it, the others under 1 and their {@link Item#id}. Under
 * 2 and the same is what this node has done with a copy, until the node that has taken the write knows it.
 */
public final class HandOffStore implements AutoCloseable {

    /** So many bytes of them are kept. */
    private static final long MOST_BYTES = 1L << 30;

    private static final byte WAITING = 0;
    private static final byte REFUSED = 1;
    private static final byte DONE = 2;

    /** In the place of a {@link Item#refusal}. */
    private static final String IS_DONE = "done";

    /** A page ends after so many bytes. */
    private static final long PAGE_BYTES = 4 << 20;

    /**
     * A write.
     *
     * @param node that took it, as the cluster names it
     * @param refusal why it was not applied; empty as long as it waits
     * @param transaction what brings it to the log: however often that comes, and from whichever node, it counts once
     */
    public record Item(String node, String refusal, Transaction transaction) {

        private static final byte FORM = 1;

        /** No client can name a request like this, for it is no text. */
        private static final byte PREFIX = (byte) 0xFF;

        private static final int DIGEST_LENGTH = 32;

        /** An item for a write that a node takes now. */
        public static Item of(String node, HandOff write) {
            byte[] id = ByteBuffer.allocate(1 + Long.BYTES)
                    .put(PREFIX)
                    .putLong(ThreadLocalRandom.current().nextLong())
                    .array();
            Idempotency once = new Idempotency(Namespace.DEFAULT, id, new byte[DIGEST_LENGTH]);
            return new Item(node, "", new Transaction(List.of(write), List.of(), false, once));
        }

        /** {@return what is to be done} */
        public HandOff write() {
            return (HandOff) transaction.commands().get(0);
        }

        /** {@return the same as if the node had taken it at another time} */
        private Item at(long taken) {
            return at(taken, write().sure());
        }

        /**
         * {@return likewise}
         *
         * @param sure whether that time can be compared with others
         */
        public Item at(long taken, boolean sure) {
            HandOff moved = write().at(taken, sure);
            return new Item(
                    node, refusal, new Transaction(List.of(moved), List.of(), false, transaction.idempotency()));
        }

        private byte[] name() {
            Idempotency once = transaction.idempotency();
            return once == null ? new byte[0] : once.key();
        }

        /** {@return its name, in hexadecimal digits} */
        public String id() {
            return HexFormat.of().formatHex(name(), 1, 1 + Long.BYTES);
        }

        /** {@return the bytes for the disk, and for another node} */
        public byte[] encode() {
            ByteArrayOutputStream bytes = new ByteArrayOutputStream();
            try (DataOutputStream out = new DataOutputStream(bytes)) {
                out.writeByte(FORM);
                out.writeUTF(node);
                out.writeUTF(refusal);
                out.write(TransactionForm.encode(transaction));
            } catch (IOException e) {
                throw new UncheckedIOException("memory does not fail", e);
            }
            return bytes.toByteArray();
        }

        /** Reads what {@link #encode} has written. */
        public static Item decode(byte[] encoded) {
            try (DataInputStream in = new DataInputStream(new ByteArrayInputStream(encoded))) {
                if (in.readByte() == FORM) {
                    return new Item(in.readUTF(), in.readUTF(), TransactionForm.read(in.readAllBytes()));
                }
            } catch (IOException e) {
                // The same answer.
            }
            throw new ServiceException(Reason.DAMAGED, "a write that was handed off has a form that nobody knows");
        }

        /** What is left to be known when all is done. */
        private Item done() {
            HandOff write =
                    new HandOff(new Command.Delete(write().key()), write().taken(), write().since(), write().known());
            return new Item(
                    node, IS_DONE, new Transaction(List.of(write), List.of(), false, transaction.idempotency()));
        }

        private byte kind() {
            return refusal.isEmpty() ? WAITING : refusal.equals(IS_DONE) ? DONE : REFUSED;
        }

        private byte[] place() {
            byte[] rest = refusal.isEmpty() ? write().key().stored() : name();
            return ByteBuffer.allocate(1 + rest.length).put(kind()).put(rest).array();
        }
    }

    private final Path directory;
    private final long mostBytes;
    private final BiFunction<Path, Options, Stave> opener;
    private final AtomicInteger waiting = new AtomicInteger();
    private final AtomicInteger refused = new AtomicInteger();
    private final AtomicInteger done = new AtomicInteger();
    private final AtomicLong bytes = new AtomicLong();
    private @Nullable Stave store;
    private boolean closed;

    /** Whether what was there at the start could be opened by now. */
    private volatile boolean isRead = true;

    private volatile boolean isDamaged;

    /** Creates it; the directory is made when something is put there. */
    public HandOffStore(Path directory) {
        this(directory, MOST_BYTES);
    }

    public HandOffStore(Path directory, long mostBytes) {
        this(directory, mostBytes, Stave::open);
    }

    /**
     * Likewise.
     *
     * @param opener opens the store in the directory
     */
    public HandOffStore(Path directory, long mostBytes, BiFunction<Path, Options, Stave> opener) {
        this.directory = directory;
        this.mostBytes = mostBytes;
        this.opener = opener;
    }

    /** {@return where they are, if there ever were any} */
    public Path directory() {
        return directory;
    }

    /**
     * Opens what is there. If that fails, it may be tried again.
     *
     * @throws ServiceException if it cannot be read
     */
    public void open() {
        isRead = false;
        Stave unused = attempt(this::store);
    }

    /** {@return whether {@link #open} has succeeded, or there was nothing to open} */
    public boolean isRead() {
        return isRead;
    }

    /** {@return whether nothing is here that cannot be read, and that another node may have a copy of} */
    public boolean isWhole() {
        return isRead && !isDamaged;
    }

    /** The store. If it has stopped, it is opened again. */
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
        isRead = true;
        return opened;
    }

    private void damaged() {
        isDamaged = true;
    }

    /** The next entry that can be read; null if there is none. */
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

    private static <T extends @Nullable Object> T attempt(Supplier<T> step) {
        try {
            return step.get();
        } catch (RuntimeException | OutOfMemoryError e) {
            throw ServiceException.refusal(e);
        }
    }

    /**
     * Keeps an item, unless a newer one of the same key waits; on the disk when this returns.
     *
     * @throws ServiceException if there is no space
     */
    public void add(Item item) {
        Item unused = add(item, false);
    }

    /**
     * Keeps a write that this node takes, which is the newest of its key whatever the clock says; likewise.
     *
     * @return what is kept
     */
    public Item take(String node, HandOff write) {
        return add(Item.of(node, write), true);
    }

    private Item add(Item given, boolean isNewest) {
        byte[] place = given.place();
        return attempt(() -> {
            while (true) {
                Entry before = store().getEntry(place);
                long last =
                        before == null ? 0 : Item.decode(before.value()).write().taken();
                if (last >= given.write().taken() && !isNewest) {
                    return given;
                }
                Item item = last < given.write().taken() ? given : given.at(last + 1);
                byte[] value = item.encode();
                if (item.refusal().isEmpty() && bytes.get() + place.length + value.length > mostBytes) {
                    throw new ServiceException(
                            Reason.DISK_FULL,
                            "this node keeps " + mostBytes
                                    + " bytes of writes for the cluster and takes no more before "
                                    + "it reaches who leads; nothing was written");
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
            // The disk may have the record though its force has failed, and then it is sent on later.
            throw new ServiceException(
                    Reason.OUTCOME_UNKNOWN,
                    "this node's disk has failed during this write, which may take effect or not: " + e.getMessage(),
                    e);
        }
    }

    /** {@return what waits for a key, or null} */
    public @Nullable Item get(Key key) {
        byte[] place = ByteBuffer.allocate(1 + key.stored().length)
                .put(WAITING)
                .put(key.stored())
                .array();
        byte[] found = waiting.get() == 0 ? null : attempt(() -> store().get(place));
        return found == null ? null : Item.decode(found);
    }

    /** {@return some of what waits, in the order of the keys, behind that of another one if there is one} */
    public List<Item> waiting(@Nullable Item after, int limit) {
        return waiting.get() == 0 ? List.of() : attempt(() -> page(store(), WAITING, after, limit, this::damaged));
    }

    /** {@return some of those that were not applied, behind another one if there is one} */
    public List<Item> refused(@Nullable Item after, int limit) {
        return refused.get() == 0 ? List.of() : attempt(() -> page(store(), REFUSED, after, limit, this::damaged));
    }

    /** {@return the one with this {@link Item#id} that was not applied, or null} */
    public @Nullable Item refused(String id) {
        if (refused.get() == 0 || !id.matches("[0-9a-f]{" + 2 * Long.BYTES + "}")) {
            return null;
        }
        byte[] place = ByteBuffer.allocate(2 + Long.BYTES)
                .put(REFUSED)
                .put(Item.PREFIX)
                .put(HexFormat.of().parseHex(id))
                .array();
        byte[] found = attempt(() -> store().get(place));
        return found == null ? null : Item.decode(found);
    }

    private static List<Item> page(StaveReader store, byte kind, @Nullable Item after, int limit, Runnable damaged) {
        Range range = store.prefix(new byte[] {kind});
        List<Item> items = new ArrayList<>();
        long length = 0;
        try (Range.Cursor<Entry> entries = (after == null ? range : range.after(after.place())).entries()) {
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

    /** Reads the first of all in a directory, whoever may use it: those that were not applied, then those that wait. */
    public static List<Item> read(Path directory, int limit) {
        try (StaveReader store = Stave.openReadOnly(directory)) {
            List<Item> items = page(store, REFUSED, null, limit, () -> {});
            items.addAll(page(store, WAITING, null, limit - items.size(), () -> {}));
            return items;
        }
    }

    /**
     * Keeps an item no longer as one that waits, but with the reason why it was not applied.
     *
     * @return false if another one has taken its place, so that it does not matter any more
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

    /** {@return some of what was done with copies of another node's writes, behind another one if there is one} */
    public List<Item> done(@Nullable Item after, int limit) {
        return done.get() == 0 ? List.of() : attempt(() -> page(store(), DONE, after, limit, this::damaged));
    }

    /** Keeps of an item only that it is done, for the node that has taken it may be down and bring it again. */
    public void finish(Item item) {
        add(item.done());
        remove(item);
    }

    /** Forgets an item, unless another one has taken its place. */
    public void remove(Item item) {
        byte[] place = item.place();
        boolean unused = attempt(() -> {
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

    /** {@return how many wait} */
    public int waitingCount() {
        return waiting.get();
    }

    /** {@return how many were done that another node has taken} */
    public int doneCount() {
        return done.get();
    }

    /** {@return how many were not applied} */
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
                // It is closed nevertheless.
            }
        }
    }
}
