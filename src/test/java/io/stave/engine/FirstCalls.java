package io.stave.engine;

import io.stave.Batch;
import io.stave.BlobReader;
import io.stave.BlobUpload;
import io.stave.BlobWriter;
import io.stave.Changes;
import io.stave.CheckpointOptions;
import io.stave.Codec;
import io.stave.CorruptionException;
import io.stave.Durability;
import io.stave.DurableQueue;
import io.stave.Entry;
import io.stave.Isolation;
import io.stave.Options;
import io.stave.Range;
import io.stave.ReadOnlyStave;
import io.stave.ReadView;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StaveReader;
import io.stave.Transaction;
import io.stave.TransactionHandle;
import io.stave.TypedStave;
import io.stave.ValueReader;
import io.stave.WriteOptions;
import io.stave.engine.lock.StackGuard;
import java.io.ByteArrayInputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/**
 * The program of {@link FirstCallsTest}. It makes each call for the first time in its JVM with somewhat less stack than
 * {@link StackGuard#ensureRoom} asks for, between two marks. If that overflows, it makes the call again with the least
 * stack that works. It uses few classes itself, since they would hide those that the store initializes.
 */
final class FirstCalls {

    static final String BEGIN = "tight begin ";
    static final String END = "tight end";

    static final byte[] PLAIN = {1};
    static final byte[] BLOB = {2};
    static final byte[] EXPIRING = {3};
    static final byte[] LONG = {4};
    static final byte[] DAMAGED = {5};
    static final byte[] COMPRESSED = {6};
    static final int BLOB_LENGTH = 65 << 10;

    /** About 8 KiB. The check passes with up to a page less once it is compiled. */
    private static final int EXTRA_FRAMES = 160;

    private interface Action {
        void run() throws Exception;
    }

    private record Call(String name, Action action) {}

    /** Its line in the JVM's log shows which thread makes the calls. */
    static final class Caller {}

    private final List<Call> calls = new ArrayList<>();
    private final Path directory;
    private final Path path;
    private final boolean fromBottom;
    private Stave store;
    private ReadOnlyStave readOnly;

    private FirstCalls(Path directory, boolean fromBottom) {
        this.fromBottom = fromBottom;
        this.directory = directory;
        this.path = directory.resolve("store");
    }

    /**
     * The arguments are a directory and a mode: "read", "write", "continue" to start with the calls of cursors and
     * handles, or "overflow" to make each call at many depths from the end of the stack on.
     */
    public static void main(String[] arguments) throws InterruptedException {
        FirstCalls program = new FirstCalls(Path.of(arguments[0]), arguments[1].equals("overflow"));
        Runnable run = () -> {
            new Caller();
            try {
                if (arguments[1].equals("read")) {
                    program.read();
                } else {
                    program.write(arguments[1].equals("continue"));
                }
                System.exit(0);
            } catch (Throwable e) {
                e.printStackTrace();
                System.exit(1);
            }
        };
        Thread thread = new Thread(null, run, "deep", 160 << 10);
        thread.start();
        thread.join();
    }

    private void read() throws Exception {
        Options options = Options.defaults();
        readOnly = Stave.openReadOnly(path, options);
        reader(readOnly);
        add("refresh", () -> readOnly.refresh());
        add("version", () -> readOnly.version());
        add("planMerge", () -> readOnly.planMerge());
        add("snapshot", () -> readOnly.snapshot());
        run();
        snapshot(readOnly.snapshot());
        cursors(readOnly);
        streams(readOnly);
        add("close", () -> readOnly.close());
        run();
    }

    private void write(boolean continuing) throws Exception {
        Options options = Options.defaults().blobThreshold(BLOB_LENGTH - 1);
        store = Stave.open(path, options);
        if (continuing) { // before other calls have initialized their classes
            handle();
            cursors(store);
            streams(store);
            blobWrites();
            snapshot();
        }
        reader(store);
        writes();
        maintenance();
        reader(store);
        run();
        cursors(store);
        streams(store);
        blobWrites();
        snapshot();
        handle();
        add("newBatch", () -> store.newBatch());
        add("close", () -> store.close());
        run();
    }

    private void view(ReadView view) {
        for (byte[] key : List.of(PLAIN, BLOB, EXPIRING, LONG, DAMAGED, COMPRESSED)) {
            List<byte[]> keys = List.of(key, PLAIN);
            add("get", () -> view.get(key));
            add("getAll", () -> view.getAll(keys));
            add("getEntry", () -> view.getEntry(key));
            add("contains", () -> view.contains(key));
            add("openReader", () -> {
                BlobReader reader = view.openReader(key);
                if (reader != null) {
                    reader.close();
                }
            });
        }
        add("range", () -> view.range(PLAIN, DAMAGED).descending().after(LONG).first());
        add("prefix", () -> view.prefix(PLAIN).first(2));
        add("count", () -> view.range(null, null).count());
        add("size", () -> view.size());
        add("spaces", () -> view.spaces());
        add("space", () -> view.space("s").get(PLAIN));
        add("typed", () -> view.space("t").typed(Codec.STRING, Codec.LONG).get("key"));
        add(
                "typed range",
                () -> view.space("t")
                        .typed(Codec.STRING, Codec.LONG)
                        .range(null, null)
                        .first());
    }

    private void reader(StaveReader reader) {
        view(reader);
        ValueReader<Integer> length = (value, version) -> value.remaining();
        for (byte[] key : List.of(PLAIN, BLOB, COMPRESSED)) {
            add("read", () -> reader.read(key, length));
        }
        add("prefetch", () -> reader.prefetch(List.of(PLAIN)));
        add("changes", () -> reader.changes(PLAIN).since());
        add("stats", () -> reader.stats());
        add("peekStats", () -> reader.peekStats());
        add("recoveryReport", () -> reader.recoveryReport());
    }

    private void writes() {
        byte[] key = {9};
        byte[] blob = new byte[BLOB_LENGTH];
        Duration day = Duration.ofDays(1);
        Instant later = Instant.now().plus(day);
        UnaryOperator<byte[]> update = value -> PLAIN;
        Function<Transaction, Entry> function = tx -> tx.prefix(PLAIN).first();
        Consumer<Transaction> action = tx -> tx.put(key, tx.get(PLAIN));
        add("put", () -> store.put(PLAIN, PLAIN));
        add("put of a blob", () -> store.put(BLOB, blob));
        add("put of a stream", () -> store.put(BLOB, new ByteArrayInputStream(blob)));
        add("put of a long value", () -> store.put(LONG, new byte[5000]));
        add(
                "put with expiry",
                () -> store.put(EXPIRING, PLAIN, WriteOptions.defaults().timeToLive(day)));
        add(
                "put that keeps it",
                () -> store.put(EXPIRING, PLAIN, WriteOptions.defaults().keepExpiry(true)));
        add("setExpiry", () -> store.setExpiry(LONG, later));
        add("putIfAbsent", () -> store.putIfAbsent(key, PLAIN));
        add("compareAndSet", () -> store.compareAndSet(key, 1, PLAIN));
        add("update", () -> store.update(key, update));
        add("delete", () -> store.delete(key));
        add("increment", () -> store.increment(key, 1));
        add("apply", () -> store.apply(new Batch().put(key, PLAIN).delete(key)));
        add("putAsync", () -> store.putAsync(key, PLAIN).join());
        add("putIfAbsentAsync", () -> store.putIfAbsentAsync(key, PLAIN).join());
        add("compareAndSetAsync", () -> store.compareAndSetAsync(key, 1, PLAIN).join());
        add("deleteAsync", () -> store.deleteAsync(key).join());
        add("applyAsync", () -> store.applyAsync(new Batch().put(key, PLAIN)).join());
        add("transaction", () -> store.transaction(function));
        add("runInTransaction", () -> store.runInTransaction(action));
        add("begin", () -> {
            try (TransactionHandle tx = store.begin(Isolation.SNAPSHOT)) {
                tx.put(key, PLAIN);
                tx.commit();
            }
        });
        add("snapshot", () -> store.snapshot().close());
        add("deleteRange", () -> store.deleteRange(key, new byte[] {10}));
        add("deletePrefix", () -> store.deletePrefix(key));
        add("dropRange", () -> store.dropRange(key, new byte[] {10}));
        add("dropPrefix", () -> store.dropPrefix(key));
        add("typed put", () -> table().put("key", 1L));
        add("typed size", () -> table().size());
        add("map", () -> table().asMap().putIfAbsent("other", 2L));
        add("queue", () -> queue().add(1L));
        add("add in a transaction", () -> store.runInTransaction(tx -> queue().add(tx, 2L)));
        add("poll", () -> queue().poll());
        add("lease", () -> queue().lease(day, Duration.ZERO));
        add("clear", () -> store.space("s").deleteRange(null, null));
        add("openWriter", () -> store.openWriter(key).close());
        add("beginUpload", () -> store.beginUpload(key).abort());
        add("uploads", () -> store.uploads());
    }

    private TypedStave<String, Long> table() {
        return store.space("t").typed(Codec.STRING, Codec.LONG);
    }

    private DurableQueue<Long> queue() {
        return store.space("q").queue(Codec.LONG);
    }

    private void maintenance() throws Exception {
        add("durability", () -> store.durability());
        add("sync", () -> store.sync());
        add("health", () -> store.health());
        add("planMerge", () -> store.planMerge());
        add("merge", () -> store.merge());
        add("checkpoint", () -> store.checkpoint(directory.resolve("linked")));
        add(
                "checkpointCopy",
                () -> store.checkpoint(
                        directory.resolve("copied"),
                        CheckpointOptions.defaults().link(false)));
        add(
                "checkpointAsync",
                () -> store.checkpointAsync(directory.resolve("async"), CheckpointOptions.defaults())
                        .join());
        run();
        add("restore", () -> Stave.restore(directory.resolve("linked"), directory.resolve("restored")));
        Options defaults = Options.defaults();
        add("openTemporary", () -> Stave.openTemporary(directory, defaults).close());
        run();
    }

    /** Continues cursors that were started with enough stack. */
    private void cursors(ReadView view) throws Exception {
        Range.Cursor<Entry> entries = view.range(PLAIN, DAMAGED).entries();
        entries.hasNext();
        add("next", () -> {
            while (entries.hasNext()) {
                entries.next();
            }
        });
        run();
        add("close of a cursor", () -> entries.close());
        run();
    }

    private void streams(StaveReader reader) throws Exception {
        BlobReader blob = reader.openReader(BLOB);
        add("read of a blob", () -> blob.position(0).read(ByteBuffer.allocate(10)));
        Changes changes = reader.changes(PLAIN);
        Changes.Cursor cursor = changes.after(changes.since());
        add("next change", () -> cursor.next(Duration.ZERO));
        add("token", () -> cursor.token());
        run();
        String token = cursor.token();
        add("resume", () -> changes.resume(token).close());
        add("close of a reader", () -> blob.close());
        add("close of a feed", () -> cursor.close());
        run();
    }

    private void blobWrites() throws Exception {
        BlobWriter writer = store.openWriter(BLOB);
        BlobUpload upload = store.beginUpload(BLOB);
        BlobWriter unwantedWriter = store.openWriter(BLOB);
        BlobUpload unwantedUpload = store.beginUpload(BLOB);
        add("write of a blob", () -> writer.write(ByteBuffer.allocate(BLOB_LENGTH)));
        add("write of a chunk", () -> upload.write(0, ByteBuffer.allocate(BLOB_LENGTH)));
        add("chunks", () -> upload.chunks());
        run();
        unwantedWriter.write(ByteBuffer.allocate(9 << 20));
        add("abort of a blob", () -> unwantedWriter.abort());
        add("abort of an upload", () -> unwantedUpload.abort());
        add("close of an upload", () -> upload.close());
        run();
        add("resumeUpload", () -> store.resumeUpload(upload.id()).close());
        addCommit("commit of a blob", () -> writer.commit());
        run();
        BlobUpload resumed = store.resumeUpload(upload.id());
        addCommit("commit of an upload", () -> resumed.commit());
        run();
    }

    private void snapshot() throws Exception {
        Snapshot snapshot = store.snapshot();
        store.put(PLAIN, BLOB);
        store.dropPrefix(new byte[] {9});
        snapshot(snapshot);
    }

    private void snapshot(Snapshot snapshot) throws Exception {
        view(snapshot);
        add("token", () -> snapshot.token());
        add("version", () -> snapshot.version());
        add("time", () -> snapshot.time());
        add("pinnedBytes", () -> snapshot.pinnedBytes());
        add("undoBytes", () -> snapshot.undoBytes());
        add("keys", () -> snapshot.keysInDiskOrder().hasNext());
        add("entries", () -> snapshot.entriesInDiskOrder().hasNext());
        run();
        cursors(snapshot);
        add("close of a snapshot", () -> snapshot.close());
        run();
    }

    private void handle() throws Exception {
        TransactionHandle tx = store.begin();
        view(tx);
        add("put in a handle", () -> tx.put(PLAIN, PLAIN));
        add("delete in a handle", () -> tx.delete(new byte[] {8}));
        add("get of an own write", () -> tx.get(new byte[] {8}));
        add("table of a handle", () -> tx.on(table()).increment("key", 1));
        add("range delete in a handle", () -> tx.on(table()).deleteRange("x", "y"));
        add("drop in a handle", () -> tx.dropRange(new byte[] {9}, new byte[] {10}));
        run();
        cursors(tx);
        addCommit("commit", () -> tx.commit(Durability.OS));
        run();
    }

    private void add(String name, Action action) {
        calls.add(new Call(name, action));
    }

    /** A commit that overflows at a later check has ended its writer or transaction, like any that throws. */
    private void addCommit(String name, Action commit) {
        add(name, () -> {
            try {
                commit.run();
            } catch (IllegalStateException ended) {
                // The calls that both begin and commit get further.
            }
        });
    }

    /** All are tried before any gets more stack, or one would initialize classes for the next. */
    private void run() throws Exception {
        List<Call> refused = new ArrayList<>();
        for (Call call : calls) {
            if (fromBottom) {
                descendToBottom(call, 0);
                continue;
            }
            System.out.println(BEGIN + call.name);
            if (!descend(call, false)) {
                refused.add(call);
            }
            System.out.println(END);
        }
        calls.clear();
        for (Call call : refused) {
            if (!descend(call, true)) {
                throw new AssertionError(call.name + " overflows any stack");
            }
        }
    }

    /** Makes the call where the stack lacks room, and if it may {@code climb}, in each frame above until it works. */
    private static boolean descend(Call call, boolean climb) throws Exception {
        try {
            StackGuard.ensureRoom();
        } catch (StackOverflowError e) {
            return attemptBelow(climb ? 0 : EXTRA_FRAMES, call);
        }
        return descend(call, climb) || (climb && attempt(call));
    }

    private static boolean attemptBelow(int frames, Call call) throws Exception {
        return frames == 0 ? attempt(call) : attemptBelow(frames - 1, call);
    }

    /** Skips most frames, since each attempt may load classes or write files. */
    private static void descendToBottom(Call call, int depth) throws Exception {
        try {
            descendToBottom(call, depth + 1);
        } catch (StackOverflowError e) {
            if (depth % 4 != 0 || !attempt(call)) {
                throw e;
            }
        }
    }

    private static boolean attempt(Call call) throws Exception {
        try {
            call.action.run();
        } catch (CorruptionException e) {
            // One key is damaged.
        } catch (StackOverflowError e) {
            return false;
        } catch (InternalError e) { // the JDK wraps an overflow while it links a lambda, and links it again next time
            for (Throwable cause = e; cause != null; cause = cause.getCause()) {
                if (cause instanceof StackOverflowError) {
                    return false;
                }
            }
            throw e;
        }
        return true;
    }
}
