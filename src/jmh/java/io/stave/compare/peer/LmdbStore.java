package io.stave.compare.peer;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Iterator;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.lmdbjava.Cursor;
import org.lmdbjava.CursorIterable;
import org.lmdbjava.CursorIterable.KeyVal;
import org.lmdbjava.Dbi;
import org.lmdbjava.Env;
import org.lmdbjava.GetOp;
import org.lmdbjava.KeyRange;
import org.lmdbjava.PutFlagSet;
import org.lmdbjava.PutFlags;
import org.lmdbjava.Txn;

/** An open LMDB. Each thread has its own buffers and a read transaction that it renews for each get. */
final class LmdbStore implements Store {
    private final Env<ByteBuffer> env;
    private final Dbi<ByteBuffer> dbi;
    private final ThreadLocal<Local> locals;
    private final Queue<Txn<ByteBuffer>> readers = new ConcurrentLinkedQueue<>();

    LmdbStore(Env<ByteBuffer> env, Dbi<ByteBuffer> dbi, Settings settings) {
        this.env = env;
        this.dbi = dbi;
        locals = ThreadLocal.withInitial(() -> new Local(settings.keyBytes(), settings.valueBytes()));
    }

    /** Per-thread state. */
    private final class Local {
        private final ByteBuffer key;
        private final ByteBuffer value;
        private Txn<ByteBuffer> reader;

        Local(int keyBytes, int valueBytes) {
            key = ByteBuffer.allocateDirect(keyBytes);
            value = ByteBuffer.allocateDirect(valueBytes);
        }

        ByteBuffer key(byte[] bytes) {
            return key.clear().put(bytes).flip();
        }

        ByteBuffer value(byte[] bytes) {
            return value.clear().put(bytes).flip();
        }

        Txn<ByteBuffer> reader() {
            if (reader == null) {
                reader = env.txnRead();
                readers.add(reader);
            } else {
                reader.renew();
            }
            return reader;
        }
    }

    @Override
    public void put(byte[] key, byte[] value) {
        Local local = locals.get();
        try (Txn<ByteBuffer> txn = env.txnWrite()) {
            dbi.put(txn, local.key(key), local.value(value));
            txn.commit();
        }
    }

    @Override
    public byte[] get(byte[] key) {
        Local local = locals.get();
        Txn<ByteBuffer> txn = local.reader();
        try {
            return copy(dbi.get(txn, local.key(key)));
        } finally {
            txn.reset();
        }
    }

    @Override
    public long keys(byte[] from, long most, Consumer<byte[]> keys) {
        Local local = locals.get();
        Txn<ByteBuffer> txn = local.reader();
        long count = 0;
        try (CursorIterable<ByteBuffer> found = dbi.iterate(
                txn, KeyRange.builder().startInclusive(local.key(from)).build())) {
            for (Iterator<KeyVal<ByteBuffer>> at = found.iterator(); count < most && at.hasNext(); count++) {
                keys.accept(copy(at.next().key()));
            }
        } finally {
            txn.reset();
        }
        return count;
    }

    @Override
    public void scan(byte[] from, byte[] to, int limit, BiConsumer<byte[], byte[]> entries) {
        Txn<ByteBuffer> txn = locals.get().reader();
        try {
            scanIn(txn, from, to, limit, entries);
        } finally {
            txn.reset();
        }
    }

    @Override
    public View snapshot() {
        Txn<ByteBuffer> txn = locals.get().reader();
        return new View() {
            @Override
            public byte[] get(byte[] key) {
                return copy(dbi.get(txn, locals.get().key(key)));
            }

            @Override
            public void scan(byte[] from, byte[] to, int limit, BiConsumer<byte[], byte[]> entries) {
                scanIn(txn, from, to, limit, entries);
            }

            @Override
            public void close() {
                txn.reset();
            }
        };
    }

    private void scanIn(Txn<ByteBuffer> txn, byte[] from, byte[] to, int limit, BiConsumer<byte[], byte[]> entries) {
        try (Cursor<ByteBuffer> cursor = dbi.openCursor(txn)) {
            boolean valid = cursor.get(locals.get().key(from), GetOp.MDB_SET_RANGE);
            for (int i = 0; i < limit && valid; i++, valid = cursor.next()) {
                byte[] key = copy(cursor.key());
                if (to != null && Arrays.compareUnsigned(key, to) >= 0) {
                    break;
                }
                entries.accept(key, copy(cursor.val()));
            }
        }
    }

    private static byte[] copy(ByteBuffer found) {
        if (found == null) {
            return null;
        }
        byte[] bytes = new byte[found.remaining()];
        found.get(bytes);
        return bytes;
    }

    @Override
    public void delete(byte[] key) {
        dbi.delete(locals.get().key(key));
    }

    @Override
    public void sync() {
        env.sync(true);
    }

    @Override
    public Bulk bulk(WriteMethod way, boolean ascending) {
        return way == WriteMethod.BATCH
                ? new Transactions(ascending ? PutFlagSet.of(PutFlags.MDB_APPEND) : PutFlagSet.empty())
                : Store.super.bulk(way, ascending);
    }

    /** Syncs, so that a clean close is as durable as that of the other peers. */
    @Override
    public void close() {
        readers.forEach(Txn::close);
        env.sync(true);
        env.close();
    }

    private final class Transactions implements Bulk {
        private final PutFlagSet flags;
        private Txn<ByteBuffer> txn;
        private int count;

        Transactions(PutFlagSet flags) {
            this.flags = flags;
        }

        @Override
        public void put(byte[] key, byte[] value) {
            if (txn == null) {
                txn = env.txnWrite();
            }
            Local local = locals.get();
            dbi.put(txn, local.key(key), local.value(value), flags);
            if (++count == WriteMethod.BATCH_RECORDS) {
                finish();
            }
        }

        @Override
        public void finish() {
            if (txn != null) {
                txn.commit();
                txn.close();
                txn = null;
                count = 0;
            }
        }
    }
}
