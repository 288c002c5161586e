package io.stave;

import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.internal.Bounds;
import io.stave.internal.Constants;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * An embedded, durable key-value store. It maps byte keys to byte values and keeps them in a single directory, which
 * only one instance at a time can open for writing.
 *
 * <pre>{@code
 * try (Stave store = Stave.open(Path.of("data"))) {
 *     long version = store.put(key, value);             // durable when the call returns
 *     byte[] found = store.get(key);                    // null if absent
 *     store.compareAndSet(key, version, newValue);      // only if the key is unchanged
 *     store.delete(key);
 * }
 * }</pre>
 *
 * <p><b>Keys and values.</b> Keys are 1 to {@value #MAX_KEY_LENGTH} bytes long. Values may have any length, including
 * zero, except that asynchronous writes are limited to {@value #MAX_VALUE_LENGTH} bytes per value. Other lengths throw
 * {@link IllegalArgumentException}. Values longer than {@link Options#blobThreshold()} are stored in separate files;
 * see {@link #openWriter(byte[], WriteOptions)}. A null value throws {@link NullPointerException}; use {@code delete}
 * to remove a key.
 *
 * <p><b>Ownership.</b> The store copies what it needs before a call returns, so arrays and buffers must not change
 * during the call but can be reused afterwards. Buffers are read from position to limit, and neither their contents nor
 * their positions are modified. Returned arrays and buffers belong to the caller, except for the view that {@code read}
 * lends to its callback.
 *
 * <p><b>Versions.</b> Every write is assigned a positive version. Versions increase, possibly with gaps, and are never
 * reused, even after a crash.
 *
 * <p><b>Expiry.</b> A put can set an expiry with {@link WriteOptions#timeToLive} or {@link WriteOptions#expiry}. From
 * that millisecond on, by {@link Options#clock()}, all methods treat the key as deleted. A put without an expiry clears
 * any previous one, unless {@link WriteOptions#keepExpiry(boolean)} is set.
 *
 * <p><b>Durability.</b> A write is acknowledged when its call returns or its future completes normally. From then on it
 * has the {@link Durability} given by {@link WriteOptions#durability()}, or by default {@link Options#durability()}. A
 * result that depends on another thread's pending write is returned only after that write is acknowledged.
 *
 * <p><b>Threads.</b> All methods are thread-safe. Operations on a single key are linearizable, so a read sees every
 * write acknowledged before it. Reads never wait for the I/O of writes and merges, though they may have to fetch their
 * own pages from disk. Gets take no lock; counts and new snapshots wait while a group of writes becomes visible. The
 * exception is the function of a {@link Transaction} or an update, which also reads pending writes. Interrupts are
 * harmless: the call completes and the interrupt flag is preserved.
 *
 * <p><b>Exceptions.</b> All exceptions are unchecked, and store failures extend {@link StaveException}.
 *
 * <ul>
 *   <li>After {@code close}, every method except {@code close}, {@code health} and {@code recoveryReport} throws
 *       {@link StoreClosedException}. Arguments are validated first.
 *   <li>Reads and conditional writes throw {@link CorruptionException} if the record fails verification,
 *       {@link KeyCollisionException} if it belongs to another key, and {@link StoreIOException} if it cannot be read.
 *   <li>Writes throw {@link StoreFullException} if the disk is full, {@link StoreIOException} if the write failed and
 *       was rolled back, and {@link StoreFailedException} if the store has stopped accepting writes. Only in the last
 *       case is the outcome unknown until the store is reopened.
 * </ul>
 *
 * <p>This interface is not meant to be implemented outside the library; future releases may add methods.
 *
 * @since 0.1
 */
public interface Stave extends StaveReader {
    /** The maximum key length in bytes. The minimum is 1. */
    int MAX_KEY_LENGTH = Constants.MAX_KEY_LENGTH;

    /** The maximum length in bytes of a value stored in a segment: 16 MiB. Longer values become blobs. */
    int MAX_VALUE_LENGTH = Constants.MAX_VALUE_LENGTH;

    /** The default size limit of a batch or transaction: 64 MiB. {@link Options#batchBytes(long)} raises it. */
    int MAX_BATCH_BYTES = Constants.MAX_BATCH_BYTES;

    /** The version of an absent key, and the result of a write that was not applied: 0, below any real version. */
    long NO_VERSION = Constants.NO_VERSION;

    /** Calls {@link #open(Path, Options)} with {@link Options#defaults()}. */
    static Stave open(Path directory) {
        return open(directory, Options.defaults());
    }

    /**
     * Opens or creates the store in {@code directory}, recovering from a crash if necessary. Only segments without a
     * hint are scanned.
     *
     * <p>A store with 250,000 keys or more keeps an image of its keydir on disk. The open then reads only the hints
     * that are newer, and the store serves from the image while it copies it into memory. Merges, checkpoints, resumed
     * uploads, {@link #stats()} and {@link #recoveryReport()} wait for that copy. Without an image, the open reads all
     * hints.
     *
     * @param directory the store's directory, which must be on a local file system and used for nothing else
     * @param options the settings for this open
     * @return the store, which the caller must close
     * @throws StoreLockedException if the store is already open, in this process or another
     * @throws CorruptionException if a file known to be durable is corrupt or missing; nothing was changed
     * @throws FormatVersionException if a newer release of Stave wrote the store; nothing was changed
     * @throws ForeignStoreException if {@code directory} holds a RocksDB or LevelDB database; nothing was changed
     * @throws StoreFullException if there is no space for a new segment
     * @throws StoreIOException if there is no store and {@link Options#createIfMissing()} is false, {@code directory}
     *     is not a directory, or files cannot be read or written
     */
    static Stave open(Path directory, Options options) {
        return Engine.open(directory, options);
    }

    /**
     * Calls {@link #openTemporary(Path, Options)} with {@code java.io.tmpdir} and {@link Durability#OS}. On many
     * systems that directory is in memory, so choose another for data that must not be.
     *
     * @since 0.10
     */
    static Stave openTemporary() {
        return openTemporary(
                Path.of(System.getProperty("java.io.tmpdir")),
                Options.defaults().durability(Durability.OS));
    }

    /**
     * Creates an empty store in a new directory that only this user can read, and that {@link #close} deletes. It also
     * deletes the temporary stores that this user's ended processes have left in {@code parent}, and nothing else.
     *
     * @param parent an existing directory on a local file system, which may hold other files
     * @param options the settings, except for {@link Options#createIfMissing()}. {@link Durability#OS} suits best
     * @return the store, which the caller must close
     * @throws StoreIOException if the directory cannot be created
     * @throws StoreFullException if there is no space for a new store
     * @since 0.10
     */
    static Stave openTemporary(Path parent, Options options) {
        return Engine.openTemporary(parent, options);
    }

    /** Calls {@link #openReadOnly(Path, Options)} with {@link Options#defaults()}. */
    static ReadOnlyStave openReadOnly(Path directory) {
        return openReadOnly(directory, Options.defaults());
    }

    /**
     * Opens the store in {@code directory} read-only, even while this or another process has it open for writing. The
     * reader holds no lock and writes nothing; see {@link ReadOnlyStave}. It needs as much time and memory as opening
     * for writing.
     *
     * @param directory the store's directory, on a local file system
     * @param options only those that concern reads apply, such as {@link Options#clock()}, {@link Options#listener()}
     *     and {@link Options#cacheBytes()}; a store is never created
     * @return the store, which the caller must close
     * @throws CorruptionException if a file known to be durable is corrupt or missing
     * @throws FormatVersionException if a newer release of Stave wrote the store
     * @throws ForeignStoreException if {@code directory} holds a RocksDB or LevelDB database
     * @throws StoreIOException if there is no store, {@code directory} is not a directory, files cannot be read, memory
     *     cannot be allocated, or merges kept replacing segments while they were being opened
     */
    static ReadOnlyStave openReadOnly(Path directory, Options options) {
        return ReadOnlyEngine.open(directory, options);
    }

    // --------------------------------------------------------------------------------------------------- writes

    /**
     * Sets the value of a key, replacing any existing value. Does not read from disk.
     *
     * @param key the key
     * @param value the value
     * @param options options for this write
     * @return the version of this write
     */
    long put(byte[] key, byte[] value, WriteOptions options);

    /** The {@code ByteBuffer} variant of {@link #put(byte[], byte[], WriteOptions)}. */
    long put(ByteBuffer key, ByteBuffer value, WriteOptions options);

    /** Calls {@link #put(byte[], byte[], WriteOptions)} with the default options. */
    default long put(byte[] key, byte[] value) {
        return put(key, value, WriteOptions.defaults());
    }

    /** Calls {@link #put(ByteBuffer, ByteBuffer, WriteOptions)} with the default options. */
    default long put(ByteBuffer key, ByteBuffer value) {
        return put(key, value, WriteOptions.defaults());
    }

    /**
     * Deletes a key. Reads from disk only if the value has an expiry. If the key is absent, nothing is written, unless
     * an expired value is still present: that is deleted so that it cannot reappear if the clock is set back.
     *
     * @param key the key
     * @param options options for this write
     * @return the version of this write, or {@link #NO_VERSION} if the key was absent
     */
    long delete(byte[] key, WriteOptions options);

    /** The {@code ByteBuffer} variant of {@link #delete(byte[], WriteOptions)}. */
    long delete(ByteBuffer key, WriteOptions options);

    /** Calls {@link #delete(byte[], WriteOptions)} with the default options. */
    default long delete(byte[] key) {
        return delete(key, WriteOptions.defaults());
    }

    /** Calls {@link #delete(ByteBuffer, WriteOptions)} with the default options. */
    default long delete(ByteBuffer key) {
        return delete(key, WriteOptions.defaults());
    }

    // ------------------------------------------------------------------------------------------- large values

    /**
     * Opens a writer that streams a value of any length.
     *
     * @param key the key, which is copied
     * @param options options for this write; a time to live starts at the commit
     * @return the writer, which the caller must {@linkplain BlobWriter#commit() commit} and close
     */
    BlobWriter openWriter(byte[] key, WriteOptions options);

    /** Calls {@link #openWriter(byte[], WriteOptions)} with the default options. */
    default BlobWriter openWriter(byte[] key) {
        return openWriter(key, WriteOptions.defaults());
    }

    /**
     * Sets the value of a key to the contents of a stream of any length.
     *
     * @param key the key
     * @param value the stream, which is read to its end but not closed
     * @param options options for this write; a time to live starts at the end of the stream
     * @return the version of this write
     * @throws IOException if reading the stream fails; the key is left unchanged
     */
    default long put(byte[] key, InputStream value, WriteOptions options) throws IOException {
        Objects.requireNonNull(value, "value must not be null; use delete to remove a key");
        try (BlobWriter writer = openWriter(key, options)) {
            // InputStream.transferTo may hold the stream's monitor during the writes, which pins a virtual thread.
            OutputStream out = writer.stream();
            byte[] buffer = new byte[16 << 10];
            for (int read = value.read(buffer); read >= 0; read = value.read(buffer)) {
                out.write(buffer, 0, read);
            }
            return writer.commit();
        }
    }

    /** Calls {@link #put(byte[], InputStream, WriteOptions)} with the default options. */
    default long put(byte[] key, InputStream value) throws IOException {
        return put(key, value, WriteOptions.defaults());
    }

    /**
     * Starts a chunked upload that can be resumed after a crash or restart.
     *
     * @param key the key
     * @return the upload, which is already durable and which the caller must close
     */
    BlobUpload beginUpload(byte[] key);

    /**
     * Resumes an upload that has been neither committed nor aborted.
     *
     * @param id the {@linkplain BlobUpload#id() id} of the upload
     * @return the upload, which the caller must close
     * @throws IllegalArgumentException if there is no such upload
     * @throws IllegalStateException if the upload is already open
     */
    BlobUpload resumeUpload(long id);

    /** {@return the uploads that have been neither committed nor aborted, including open ones} */
    List<PendingUpload> uploads();

    // ------------------------------------------------------------------------------------- conditional writes

    /**
     * Sets the value of a key if it has the expected version. Among concurrent writes that expect the same version,
     * only one succeeds. A mismatch is reported only after the conflicting write is acknowledged, so it is as durable
     * as that write.
     *
     * <p>As with a put, any previous expiry is cleared unless {@code options} say otherwise. To preserve it, pass the
     * expiry that was read:
     *
     * <pre>{@code
     * Entry entry = store.getEntry(key);
     * store.compareAndSet(key, entry.version(), newValue, WriteOptions.defaults().expiry(entry.expiry()));
     * }</pre>
     *
     * @param key the key
     * @param expectedVersion the version of the value to replace, or {@link #NO_VERSION} if the key must be absent
     * @param value the value
     * @param options options for this write
     * @return the version of this write, or {@link #NO_VERSION} if it was not applied
     * @throws IllegalArgumentException if the expected version is negative or a length is out of range
     */
    long compareAndSet(byte[] key, long expectedVersion, byte[] value, WriteOptions options);

    /** The {@code ByteBuffer} variant of {@link #compareAndSet(byte[], long, byte[], WriteOptions)}. */
    long compareAndSet(ByteBuffer key, long expectedVersion, ByteBuffer value, WriteOptions options);

    /** Calls {@link #compareAndSet(byte[], long, byte[], WriteOptions)} with the default options. */
    default long compareAndSet(byte[] key, long expectedVersion, byte[] value) {
        return compareAndSet(key, expectedVersion, value, WriteOptions.defaults());
    }

    /** Calls {@link #compareAndSet(ByteBuffer, long, ByteBuffer, WriteOptions)} with the default options. */
    default long compareAndSet(ByteBuffer key, long expectedVersion, ByteBuffer value) {
        return compareAndSet(key, expectedVersion, value, WriteOptions.defaults());
    }

    /**
     * Sets the value of a key only if it is absent. Equivalent to {@link #compareAndSet(byte[], long, byte[],
     * WriteOptions)} with {@link #NO_VERSION}.
     *
     * @param key the key
     * @param value the value
     * @param options options for this write
     * @return the version of this write, or {@link #NO_VERSION} if the key was present
     */
    default long putIfAbsent(byte[] key, byte[] value, WriteOptions options) {
        return compareAndSet(key, NO_VERSION, value, options);
    }

    /** The {@code ByteBuffer} variant of {@link #putIfAbsent(byte[], byte[], WriteOptions)}. */
    default long putIfAbsent(ByteBuffer key, ByteBuffer value, WriteOptions options) {
        return compareAndSet(key, NO_VERSION, value, options);
    }

    /** Calls {@link #putIfAbsent(byte[], byte[], WriteOptions)} with the default options. */
    default long putIfAbsent(byte[] key, byte[] value) {
        return putIfAbsent(key, value, WriteOptions.defaults());
    }

    /** Calls {@link #putIfAbsent(ByteBuffer, ByteBuffer, WriteOptions)} with the default options. */
    default long putIfAbsent(ByteBuffer key, ByteBuffer value) {
        return putIfAbsent(key, value, WriteOptions.defaults());
    }

    /**
     * Deletes a key if it has the expected version. A mismatch is reported only after the conflicting write is
     * acknowledged.
     *
     * @param key the key
     * @param expectedVersion the version of the value to delete; {@link #NO_VERSION} never matches
     * @param options options for this write
     * @return the version of this write, or {@link #NO_VERSION} if the key was absent or had another version
     * @throws IllegalArgumentException if the expected version is negative or the key length is out of range
     */
    long delete(byte[] key, long expectedVersion, WriteOptions options);

    /** The {@code ByteBuffer} variant of {@link #delete(byte[], long, WriteOptions)}. */
    long delete(ByteBuffer key, long expectedVersion, WriteOptions options);

    /** Calls {@link #delete(byte[], long, WriteOptions)} with the default options. */
    default long delete(byte[] key, long expectedVersion) {
        return delete(key, expectedVersion, WriteOptions.defaults());
    }

    /** Calls {@link #delete(ByteBuffer, long, WriteOptions)} with the default options. */
    default long delete(ByteBuffer key, long expectedVersion) {
        return delete(key, expectedVersion, WriteOptions.defaults());
    }

    // ------------------------------------------------------------------------------------------- range deletes

    /**
     * Deletes all keys between two bounds, in the order of {@link #range}. Scans the keys without their values and
     * writes one tombstone for each, of 20 bytes plus the key. Merges reclaim the space later.
     *
     * <p>The operation is not atomic. Keys are deleted in 64 KiB batches so that other writers are barely delayed, and
     * a concurrent reader or a crash can observe a partial result. A key that is put during the call may or may not be
     * deleted. On return, every key that existed at the start is gone, as durably as after a single delete with these
     * options and at the cost of one fsync. If the call throws, retry it.
     *
     * <p>{@link #dropRange(byte[], byte[], WriteOptions)} is atomic and takes constant time, but changes the format of
     * the store.
     *
     * @param from the inclusive lower bound, or null for none
     * @param to the exclusive upper bound, or null for none
     * @param options options for these writes
     * @return the number of keys deleted
     * @since 0.3
     */
    default long deleteRange(byte @Nullable [] from, byte @Nullable [] to, WriteOptions options) {
        return RangeDelete.run(this, range(from, to), options);
    }

    /**
     * Calls {@link #deleteRange(byte[], byte[], WriteOptions)} with the default options.
     *
     * @since 0.3
     */
    default long deleteRange(byte @Nullable [] from, byte @Nullable [] to) {
        return deleteRange(from, to, WriteOptions.defaults());
    }

    /**
     * Deletes all keys that have a prefix, like {@link #deleteRange(byte[], byte[], WriteOptions)}.
     *
     * @param prefix the prefix; empty for all keys
     * @param options options for these writes
     * @return the number of keys deleted
     * @since 0.3
     */
    default long deletePrefix(byte[] prefix, WriteOptions options) {
        return RangeDelete.run(this, prefix(prefix), options);
    }

    /**
     * Calls {@link #deletePrefix(byte[], WriteOptions)} with the default options.
     *
     * @since 0.3
     */
    default long deletePrefix(byte[] prefix) {
        return deletePrefix(prefix, WriteOptions.defaults());
    }

    /**
     * Atomically deletes all keys between two bounds, in a time that does not depend on their number. It is one write,
     * as durable as any other. Later puts in the range survive, and older snapshots keep their keys. For conflicts, it
     * writes every key in the range. The bounds apply to the whole store, so they also cover the keys of
     * {@linkplain KeySpace key spaces}.
     *
     * <p>The keys' memory and disk space are freed in the background, except for those that an older snapshot or
     * transaction handle sees. The call waits while 1,024 drops, or 256 KiB of their bounds, are unfinished, not
     * counting one large batch. If snapshots hold up half that many, or too much garbage, the smallest drops are
     * finished in spite of them. The snapshots then track their keys like deleted ones.
     *
     * <p>If the store {@linkplain Options#keepChanges(java.time.Duration) keeps changes}, its change feed delivers a
     * delete for each key when the drop is finished. Otherwise, and on a nearly full disk, consumers from before the
     * drop get a {@link ChangesLostException}.
     *
     * <p><b>After its first drop, releases before 0.8 refuse the store</b> with {@link FormatVersionException}.
     *
     * @param from the inclusive lower bound, or null for none
     * @param to the exclusive upper bound, or null for none
     * @param options options for this write
     * @return the version of this write, or {@link #NO_VERSION} if {@code from} is not below {@code to}
     * @throws IllegalArgumentException if a bound is longer than a key may be
     * @since 0.8
     */
    default long dropRange(byte @Nullable [] from, byte @Nullable [] to, WriteOptions options) {
        return RangeDelete.drop(this, from, to, options);
    }

    /**
     * Calls {@link #dropRange(byte[], byte[], WriteOptions)} with the default options.
     *
     * @since 0.8
     */
    default long dropRange(byte @Nullable [] from, byte @Nullable [] to) {
        return dropRange(from, to, WriteOptions.defaults());
    }

    /**
     * Drops all keys that have a prefix, like {@link #dropRange(byte[], byte[], WriteOptions)}.
     *
     * @param prefix the prefix; empty for all keys
     * @param options options for this write
     * @return the version of this write
     * @since 0.8
     */
    default long dropPrefix(byte[] prefix, WriteOptions options) {
        return dropRange(prefix, Bounds.endOfPrefix(prefix), options);
    }

    /**
     * Calls {@link #dropPrefix(byte[], WriteOptions)} with the default options.
     *
     * @since 0.8
     */
    default long dropPrefix(byte[] prefix) {
        return dropPrefix(prefix, WriteOptions.defaults());
    }

    // ------------------------------------------------------------------------------------------------- updates

    /**
     * Atomically replaces the value of a key with the result of a function. If the key changes concurrently, the
     * function is retried with the new value, so no write is lost. Threads that contend for the same key take turns,
     * and share fsyncs.
     *
     * <pre>{@code
     * store.update(key, value -> value == null ? first : append(value, more));
     * }</pre>
     *
     * <p>Like that of a {@link Transaction}, the function may receive the value of a pending write, which a crash can
     * still undo. The call returns or throws only once that write is acknowledged.
     *
     * @param key the key
     * @param function receives a copy of the current value, or null if the key is absent, and returns the new value, or
     *     null to delete the key. It may be called more than once, so it should be fast and modify nothing but its
     *     argument. If it throws, nothing is written and the exception propagates to the caller
     * @param options options for this write
     * @return the result of the last call to the function
     * @throws IllegalStateException if the function itself writes the key in a second call. That write is refused; the
     *     one from the earlier call stays applied. Also if other threads write the key during 1,000 calls in a row
     * @since 0.2
     */
    byte @Nullable [] update(byte[] key, UnaryOperator<byte @Nullable []> function, WriteOptions options);

    /**
     * Calls {@link #update(byte[], UnaryOperator, WriteOptions)} with the default options plus
     * {@link WriteOptions#keepExpiry(boolean)}, so the key keeps its expiry.
     *
     * @since 0.2
     */
    default byte @Nullable [] update(byte[] key, UnaryOperator<byte @Nullable []> function) {
        return update(key, function, WriteOptions.defaults().keepExpiry(true));
    }

    /**
     * Atomically adds to a counter, using {@link #update(byte[], UnaryOperator, WriteOptions)}. The counter is encoded
     * with {@link Codec#LONG}, and an absent key counts as 0.
     *
     * @param key the key
     * @param by the amount to add; may be negative
     * @param options options for this write
     * @return the new value
     * @throws ArithmeticException if the result overflows a long; the counter is left unchanged
     * @throws IllegalArgumentException if the current value is not a counter or the key length is out of range
     * @since 0.2
     */
    default long increment(byte[] key, long by, WriteOptions options) {
        byte[] sum = update(
                key,
                value -> Codec.LONG.encode(Math.addExact(value == null ? 0 : Codec.LONG.decode(value), by)),
                options);
        return Codec.LONG.decode(Objects.requireNonNull(sum));
    }

    /**
     * Calls {@link #increment(byte[], long, WriteOptions)} with the default options plus
     * {@link WriteOptions#keepExpiry(boolean)}, so the key keeps its expiry.
     *
     * @since 0.2
     */
    default long increment(byte[] key, long by) {
        return increment(key, by, WriteOptions.defaults().keepExpiry(true));
    }

    // -------------------------------------------------------------------------------------------------- expiry

    /**
     * Changes the expiry of a key without changing its value. The whole record is read and rewritten, with a retry if
     * the key changes concurrently, so this costs a read plus a put.
     *
     * @param key the key
     * @param expiry the new expiry, rounded down to milliseconds, or null to never expire. An instant in the past
     *     expires the key immediately
     * @param options options for this write; any time to live or expiry in them is ignored
     * @return the version of this write, or {@link #NO_VERSION} if the key is absent
     */
    long setExpiry(byte[] key, @Nullable Instant expiry, WriteOptions options);

    /** The {@code ByteBuffer} variant of {@link #setExpiry(byte[], Instant, WriteOptions)}. */
    long setExpiry(ByteBuffer key, @Nullable Instant expiry, WriteOptions options);

    /** Calls {@link #setExpiry(byte[], Instant, WriteOptions)} with the default options. */
    default long setExpiry(byte[] key, @Nullable Instant expiry) {
        return setExpiry(key, expiry, WriteOptions.defaults());
    }

    /** Calls {@link #setExpiry(ByteBuffer, Instant, WriteOptions)} with the default options. */
    default long setExpiry(ByteBuffer key, @Nullable Instant expiry) {
        return setExpiry(key, expiry, WriteOptions.defaults());
    }

    /**
     * Returns the durability of writes that do not specify one: the {@link Options#durability()} that the store was
     * opened with.
     *
     * @return the default durability, or {@link Durability#SYNC} if an implementation does not override this method
     * @since 0.4
     */
    default Durability durability() {
        return Durability.SYNC;
    }

    // ------------------------------------------------------------------------------------------------- batches

    /**
     * Atomically applies all writes of a batch if all its conditions hold, and otherwise none. After a crash, either
     * all of the writes are present or none is. Once a read has seen one of them, every later read, on that thread or
     * one that synchronizes with it, sees the others or newer values; reads do not block for this. Only the conditions
     * may read from disk.
     *
     * <p>The durability applies to the batch as a whole, and its versions are consecutive. A failed condition, or the
     * result of a batch that has only conditions, is reported after every write it depends on is acknowledged. An empty
     * batch succeeds without a version or an fsync.
     *
     * <p>A batch is appended, synced and published as one group, so a large batch delays other writers. Its records are
     * copied for that, to off-heap memory if they exceed 18 MiB. Values above 16 MiB are first written to their own
     * files, which delays no other writer.
     *
     * @param batch the writes and conditions
     * @param options options for the batch as a whole
     * @return the versions of the writes, or the condition that failed
     * @throws IllegalArgumentException if {@code options} set an expiry or a time to live, which belong on the
     *     individual puts, or the batch exceeds {@link Options#batchBytes()}
     * @throws CorruptionException if the record checked by a condition fails verification. Nothing was applied, as with
     *     any exception other than {@link StoreFailedException}
     */
    BatchResult apply(Batch batch, WriteOptions options);

    /** Calls {@link #apply(Batch, WriteOptions)} with the default options. */
    default BatchResult apply(Batch batch) {
        return apply(batch, WriteOptions.defaults());
    }

    /**
     * {@return an empty batch whose size limit is this store's {@link Options#batchBytes()}}
     *
     * @since 0.10
     */
    default Batch newBatch() {
        return new Batch();
    }

    // -------------------------------------------------------------------------------------------- transactions

    /**
     * Runs a function that reads and writes several keys, and commits its writes atomically if nothing that it read has
     * changed. Otherwise runs it again. {@link Transaction} has an example and the guarantees.
     *
     * @param function runs on this thread, possibly several times, and should be short and free of side effects. If it
     *     throws although its reads were consistent, nothing is written and the exception reaches the caller
     * @param options the durability of the commit
     * @param <R> the type of the result
     * @return what the function returned in the attempt that committed; may be null
     * @throws TransactionConflictException if {@value Transaction#MAX_ATTEMPTS} attempts conflicted
     * @throws IllegalArgumentException if {@code options} concern expiry, which each put chooses for itself, or the
     *     transaction exceeds its {@linkplain Transaction limits}
     * @throws IllegalStateException if this thread is already running a transaction, on any store, or the function
     *     repeats a direct write to a key or range that it has read
     * @since 0.4
     */
    default <R extends @Nullable Object> R transaction(Function<Transaction, R> function, WriteOptions options) {
        var attempts = new TransactionFunction<>(this, Objects.requireNonNull(function, "function"));
        boolean committed = false;
        try {
            R result = Engine.transaction(this, options, attempts);
            committed = true;
            return result;
        } finally {
            attempts.end(committed);
        }
    }

    /**
     * Runs a transaction: {@link #transaction(Function, WriteOptions)} with the store's durability.
     *
     * @since 0.4
     */
    default <R extends @Nullable Object> R transaction(Function<Transaction, R> function) {
        return transaction(function, WriteOptions.defaults());
    }

    /**
     * Runs a transaction that has no result, like {@link #transaction(Function, WriteOptions)}.
     *
     * @param action runs on this thread, possibly several times
     * @param options the durability of the commit
     * @since 0.6
     */
    default void runInTransaction(Consumer<Transaction> action, WriteOptions options) {
        Objects.requireNonNull(action, "action");
        boolean unused = transaction(
                tx -> {
                    action.accept(tx);
                    return true;
                },
                options);
    }

    /**
     * Calls {@link #runInTransaction(Consumer, WriteOptions)} with the store's durability.
     *
     * @since 0.6
     */
    default void runInTransaction(Consumer<Transaction> action) {
        runInTransaction(action, WriteOptions.defaults());
    }

    /**
     * Begins a serializable transaction that the caller commits or rolls back.
     *
     * @return a handle, which the caller must close
     * @since 0.8
     */
    default TransactionHandle begin() {
        return begin(Isolation.SERIALIZABLE);
    }

    /**
     * Begins a transaction that the caller commits or rolls back. {@link TransactionHandle} has an example and the
     * guarantees.
     *
     * @param isolation which concurrent writes make its commit fail
     * @return a handle, which the caller must close
     * @throws UnsupportedOperationException if this is an application's implementation that does not delegate it
     * @since 0.8
     */
    default TransactionHandle begin(Isolation isolation) {
        return new TransactionHandle(this, Engine.begin(this, Objects.requireNonNull(isolation, "isolation")));
    }

    // ------------------------------------------------------------------------------------- asynchronous writes

    /**
     * Sets the value of a key without waiting for the disk. The key and value are copied before the call returns.
     *
     * <p>Futures complete when their writes are acknowledged, in version order, on a single thread owned by the store.
     * Dependent actions that run on that thread must not block or close the store; use the {@code Async} methods of
     * {@link CompletableFuture} for such work. Cancelling a future does not undo the write. {@link #close()} completes
     * all futures before it returns.
     *
     * @param key the key
     * @param value the value
     * @param options options for this write, including whether to block or fail when too many bytes are in flight
     * @return a future that completes with the version of this write, or exceptionally if the write fails
     * @throws StoreBusyException if {@link Options#asyncBytes()} bytes are in flight, and either {@code options}
     *     specify {@link Overflow#REFUSE} or the caller is the thread that completes futures
     * @throws StoreFailedException if the store has already stopped accepting writes
     */
    CompletableFuture<Long> putAsync(byte[] key, byte[] value, WriteOptions options);

    /** The {@code ByteBuffer} variant of {@link #putAsync(byte[], byte[], WriteOptions)}. */
    CompletableFuture<Long> putAsync(ByteBuffer key, ByteBuffer value, WriteOptions options);

    /** Calls {@link #putAsync(byte[], byte[], WriteOptions)} with the default options. */
    default CompletableFuture<Long> putAsync(byte[] key, byte[] value) {
        return putAsync(key, value, WriteOptions.defaults());
    }

    /** Calls {@link #putAsync(ByteBuffer, ByteBuffer, WriteOptions)} with the default options. */
    default CompletableFuture<Long> putAsync(ByteBuffer key, ByteBuffer value) {
        return putAsync(key, value, WriteOptions.defaults());
    }

    /**
     * The asynchronous variant of {@link #delete(byte[], WriteOptions)}. See {@link #putAsync(byte[], byte[],
     * WriteOptions)} for how futures complete.
     *
     * @param key the key
     * @param options options for this write, including whether to block or fail when too many bytes are in flight
     * @return a future that completes with the version of this write, or {@link #NO_VERSION} if the key was absent
     * @throws StoreBusyException as for {@code putAsync}
     * @throws StoreFailedException if the store has already stopped accepting writes
     */
    CompletableFuture<Long> deleteAsync(byte[] key, WriteOptions options);

    /** The {@code ByteBuffer} variant of {@link #deleteAsync(byte[], WriteOptions)}. */
    CompletableFuture<Long> deleteAsync(ByteBuffer key, WriteOptions options);

    /** Calls {@link #deleteAsync(byte[], WriteOptions)} with the default options. */
    default CompletableFuture<Long> deleteAsync(byte[] key) {
        return deleteAsync(key, WriteOptions.defaults());
    }

    /** Calls {@link #deleteAsync(ByteBuffer, WriteOptions)} with the default options. */
    default CompletableFuture<Long> deleteAsync(ByteBuffer key) {
        return deleteAsync(key, WriteOptions.defaults());
    }

    /**
     * The asynchronous variant of {@link #compareAndSet(byte[], long, byte[], WriteOptions)}. The key's current record
     * is read on the calling thread. See {@link #putAsync(byte[], byte[], WriteOptions)} for how futures complete.
     *
     * @param key the key
     * @param expectedVersion the version of the value to replace, or {@link #NO_VERSION} if the key must be absent
     * @param value the value
     * @param options options for this write, including whether to block or fail when too many bytes are in flight
     * @return a future that completes with the version of this write, or {@link #NO_VERSION} if it was not applied
     * @throws StoreBusyException as for {@code putAsync}
     * @throws StoreFailedException if the store has already stopped accepting writes
     * @since 0.2
     */
    CompletableFuture<Long> compareAndSetAsync(byte[] key, long expectedVersion, byte[] value, WriteOptions options);

    /**
     * The {@code ByteBuffer} variant of {@link #compareAndSetAsync(byte[], long, byte[], WriteOptions)}.
     *
     * @since 0.2
     */
    CompletableFuture<Long> compareAndSetAsync(
            ByteBuffer key, long expectedVersion, ByteBuffer value, WriteOptions options);

    /**
     * Calls {@link #compareAndSetAsync(byte[], long, byte[], WriteOptions)} with the default options.
     *
     * @since 0.2
     */
    default CompletableFuture<Long> compareAndSetAsync(byte[] key, long expectedVersion, byte[] value) {
        return compareAndSetAsync(key, expectedVersion, value, WriteOptions.defaults());
    }

    /**
     * Calls {@link #compareAndSetAsync(ByteBuffer, long, ByteBuffer, WriteOptions)} with the default options.
     *
     * @since 0.2
     */
    default CompletableFuture<Long> compareAndSetAsync(ByteBuffer key, long expectedVersion, ByteBuffer value) {
        return compareAndSetAsync(key, expectedVersion, value, WriteOptions.defaults());
    }

    /**
     * Sets the value of a key only if it is absent, without waiting for the disk. Equivalent to
     * {@link #compareAndSetAsync(byte[], long, byte[], WriteOptions)} with {@link #NO_VERSION}.
     *
     * @param key the key
     * @param value the value
     * @param options options for this write, including whether to block or fail when too many bytes are in flight
     * @return a future that completes with the version of this write, or {@link #NO_VERSION} if the key was present
     * @since 0.2
     */
    default CompletableFuture<Long> putIfAbsentAsync(byte[] key, byte[] value, WriteOptions options) {
        return compareAndSetAsync(key, NO_VERSION, value, options);
    }

    /**
     * The {@code ByteBuffer} variant of {@link #putIfAbsentAsync(byte[], byte[], WriteOptions)}.
     *
     * @since 0.2
     */
    default CompletableFuture<Long> putIfAbsentAsync(ByteBuffer key, ByteBuffer value, WriteOptions options) {
        return compareAndSetAsync(key, NO_VERSION, value, options);
    }

    /**
     * Calls {@link #putIfAbsentAsync(byte[], byte[], WriteOptions)} with the default options.
     *
     * @since 0.2
     */
    default CompletableFuture<Long> putIfAbsentAsync(byte[] key, byte[] value) {
        return putIfAbsentAsync(key, value, WriteOptions.defaults());
    }

    /**
     * Calls {@link #putIfAbsentAsync(ByteBuffer, ByteBuffer, WriteOptions)} with the default options.
     *
     * @since 0.2
     */
    default CompletableFuture<Long> putIfAbsentAsync(ByteBuffer key, ByteBuffer value) {
        return putIfAbsentAsync(key, value, WriteOptions.defaults());
    }

    /**
     * The asynchronous variant of {@link #apply(Batch, WriteOptions)}. The batch is copied, and the records for its
     * conditions are read, on the calling thread. The whole batch counts as in flight, so one larger than
     * {@link Options#asyncBytes()} is accepted only when no other write is. See {@link #putAsync(byte[], byte[],
     * WriteOptions)} for how futures complete.
     *
     * @param batch the writes and conditions
     * @param options options for the batch, including whether to block or fail when too many bytes are in flight
     * @return a future that completes with the result, in version order, or exceptionally if the write fails
     * @throws StoreBusyException as for {@code putAsync}
     * @throws CorruptionException if the record checked by a condition fails verification; nothing was applied
     * @throws StoreFailedException if the store has already stopped accepting writes
     */
    CompletableFuture<BatchResult> applyAsync(Batch batch, WriteOptions options);

    /** Calls {@link #applyAsync(Batch, WriteOptions)} with the default options. */
    default CompletableFuture<BatchResult> applyAsync(Batch batch) {
        return applyAsync(batch, WriteOptions.defaults());
    }

    // -------------------------------------------------------------------------------------- spaces and types

    /**
     * Returns the key space with the given name.
     *
     * @param name a non-empty string without NUL characters
     * @return the space, which does not need to be created first
     * @throws IllegalArgumentException if the name is invalid
     * @since 0.2
     */
    @Override
    default KeySpace space(String name) {
        return KeySpace.named(this, name);
    }

    /**
     * Returns a typed view of this store, which is also usable as a map. Every key in the store must be of the key
     * type; use {@link KeySpace#typed} for a view of one space.
     *
     * @param keys the key codec
     * @param values the value codec
     * @param <K> the key type
     * @param <V> the value type
     * @return the typed view
     * @since 0.2
     */
    @Override
    default <K, V> TypedStave<K, V> typed(Codec<K> keys, Codec<V> values) {
        return KeySpace.all(this).typed(keys, values);
    }

    // ----------------------------------------------------------------------------------------------- iteration

    /**
     * Opens a point-in-time snapshot that can be read while writes and merges continue. It includes every write
     * acknowledged before this call. Opening waits for no fsync or merge. It works even if the store has stopped
     * accepting writes.
     *
     * @return the snapshot, which the caller must close
     * @throws StoreClosedException if the store is closed
     */
    Snapshot snapshot();

    // ----------------------------------------------------------------------------------------------- the store

    /**
     * Fsyncs every write acknowledged before this call, regardless of its durability mode.
     *
     * @throws StoreFailedException if this or an earlier fsync failed; the store then accepts no more writes
     */
    void sync();

    /**
     * Reports whether the store is healthy, and what to do if it is not. This queries the file system for free space,
     * but reads no keys and takes no locks, so a probe can call it every second from any thread, even while writes are
     * stuck on a slow disk.
     *
     * @return the current health. This method also works on a closed store and never throws
     *     {@link StoreClosedException}
     */
    StoreHealth health();

    /**
     * Plans a merge of all segments worth merging. Its only side effect is to remove expired keys. The keys of
     * unfinished drops count as garbage, unless a snapshot sees them.
     *
     * @return what {@link #merge()} would do now
     */
    MergePlan planMerge();

    /**
     * Plans a merge of the given segments without executing it.
     *
     * @param segmentIds ids of live segments, from {@link SegmentStats#id()}
     * @return what {@link #merge(Collection)} would do now
     * @throws IllegalArgumentException if an id does not belong to a live segment
     */
    MergePlan planMerge(Collection<Long> segmentIds);

    /**
     * Merges (compacts) all segments worth merging. Their live records are copied to new segments and the old ones are
     * deleted, which reclaims dead records and obsolete tombstones. The active segment is sealed first if it is
     * included. Reads and writes continue during the merge, and concurrent merges run one at a time. Does nothing if
     * there is nothing to reclaim.
     *
     * <p>Calling this is normally unnecessary, because the store merges incrementally in the background according to
     * its {@linkplain Options#mergePolicy(MergePolicy) merge policy}. A manual merge ignores the policy's limits and
     * collects all garbage. A tombstone that becomes obsolete only after its own segment has been processed remains
     * until the next merge.
     *
     * <p>A compression dictionary holds pieces of values. Segments whose dictionary may hold deleted data are rewritten
     * with another, even if they have no garbage or grow a little.
     *
     * <p>If the disk has room, all live records are copied before any input is deleted, so the store temporarily holds
     * them twice. The inputs are deleted in the background, possibly after this call returns.
     *
     * @return the result of the merge
     * @throws StoreFullException if there is no space for the output. When space is short, the merge proceeds one
     *     segment at a time; completed work is kept, the remaining segments are unchanged, and no data is lost. Merging
     *     segments that are hard-linked to a checkpoint frees nothing, so it needs room for all their copies
     * @throws StoreIOException if an output segment cannot be written, with the same guarantees. An unreadable input is
     *     skipped and listed in the report instead
     * @throws StoreFailedException if an fsync fails or has failed before
     */
    MergeReport merge();

    /**
     * Merges those of the given segments that have anything to reclaim, like {@link #merge()}. Tombstones are dropped
     * only if no other segment still needs them. The active segment is sealed first if it is included.
     *
     * @param segmentIds ids of live segments, for example from {@link MergePlan#segmentIds()}
     * @return the result of the merge
     * @throws IllegalArgumentException if an id does not belong to a live segment
     */
    MergeReport merge(Collection<Long> segmentIds);

    /**
     * Writes a durable, point-in-time copy of the store to {@code directory}. The checkpoint includes every write
     * acknowledged before this call, and never part of a batch. Each segment is verified record by record as it is
     * added. Reads, writes and merges continue; writers pause for one fsync.
     *
     * <p>The store's immutable files are hard-linked where the file system allows it, and copied otherwise. Linked
     * files share their owner and permissions, so changing those in the checkpoint can make the store unable to open
     * its own files; {@link CheckpointOptions#link(boolean)} avoids this.
     *
     * <p>If the directory holds an earlier checkpoint of this store, it is updated incrementally: missing segments are
     * added and obsolete ones deleted. A crash leaves either the old checkpoint or the new one. If a repair has lost
     * records since, the old one is {@linkplain CheckpointReport#preserved() preserved} in a subdirectory.
     *
     * <p>Corrupt records that are dead do not make it fail. It first merges their segment, under any merge policy.
     *
     * <p>A checkpoint can be read in place with {@link #openReadOnly(Path)}. Opening it for writing turns it into an
     * independent store, which can no longer be updated as a checkpoint. A hard-linked checkpoint does not protect
     * against disk failure; for a backup, put {@code directory} on another disk or copy it there.
     *
     * @param directory the destination, which is created if missing
     * @return the contents of the checkpoint and the work done
     * @throws IllegalArgumentException if the directory holds a different store, a store that has been written to, or a
     *     checkpoint that is newer than this store or from which its history has diverged
     * @throws ForeignStoreException if {@code directory} holds a RocksDB or LevelDB database; nothing was changed
     * @throws StoreLockedException if {@code directory} is open for writing
     * @throws StoreFullException if the destination runs out of space; the files written so far are deleted
     * @throws StoreIOException if a file cannot be read or written. Failures in the destination never affect this store
     * @throws CorruptionException if a live record of this store fails verification, or the contents of
     *     {@code directory} are corrupt
     * @throws StoreFailedException if the store has stopped accepting writes
     */
    CheckpointReport checkpoint(Path directory);

    /**
     * Takes a checkpoint like {@link #checkpoint(Path)}, with other settings. With
     * {@link CheckpointOptions#verify(boolean) verify(false)}, its time depends only on the number of files and on what
     * was written since the last one.
     *
     * @param directory the destination, which is created if missing
     * @param options whether to verify and to link the files
     * @return the contents of the checkpoint and the work done
     * @since 0.8
     */
    default CheckpointReport checkpoint(Path directory, CheckpointOptions options) {
        return options.link() ? checkpoint(directory) : checkpointCopy(directory);
    }

    /**
     * Fixes the point in time of a checkpoint, and finishes it in the background. The checkpoint has every write that
     * was acknowledged before this call, and none that begins after it. The call takes about one fsync.
     *
     * <p>Checkpoints finish in the order of their calls. The call waits while 16 are unfinished, and in a store with
     * blobs, until the keydir has loaded. Closing the store ends them with {@link StoreClosedException}; cancelling the
     * future does not. The directory has no new MANIFEST before all other files are durable.
     *
     * <p>If the checkpoint is the first to find corruption in a dead record, it fails, since its point in time is
     * fixed. The store removes that damage, so the next checkpoint succeeds.
     *
     * @param directory the destination, which is created if missing
     * @param options whether to verify and to link the files
     * @return a future that completes when the checkpoint is durable, or with an exception of {@link #checkpoint(Path)}
     * @throws StoreFailedException if the store has stopped accepting writes
     * @since 0.8
     */
    default CompletableFuture<CheckpointReport> checkpointAsync(Path directory, CheckpointOptions options) {
        return CompletableFuture.completedFuture(checkpoint(directory, options));
    }

    /**
     * Takes a checkpoint like {@link #checkpoint(Path)}, but always copies files instead of linking them. Hard links
     * left by an earlier checkpoint in the directory are replaced with copies.
     *
     * @param directory the destination, which is created if missing
     * @return the contents of the checkpoint and the work done
     * @since 0.2
     * @deprecated Use {@link #checkpoint(Path, CheckpointOptions)} with {@link CheckpointOptions#link(boolean)
     *     link(false)}.
     */
    @Deprecated(since = "0.9")
    default CheckpointReport checkpointCopy(Path directory) {
        throw new UnsupportedOperationException("this store does not support checkpoints without hard links");
    }

    /**
     * Restores a checkpoint into a new store: verifies every record, copies the files, and verifies the copy. The new
     * store gets its own id, and keys keep their versions.
     *
     * @param checkpoint a checkpoint or a cleanly closed store, which is not modified
     * @param directory the destination, which is created if missing and must not hold a store. If the call fails or the
     *     process dies, no store is left there
     * @return what was copied
     * @throws IllegalArgumentException if {@code directory} holds a store, or {@code checkpoint} is a store that was
     *     not closed
     * @throws ForeignStoreException if {@code directory} holds a RocksDB or LevelDB database; nothing was changed
     * @throws StoreLockedException if {@code directory} is open for writing
     * @throws CorruptionException if the checkpoint fails verification; nothing was written
     * @throws StoreFullException if the destination runs out of space; the files written so far are deleted
     * @throws StoreIOException if a file cannot be read or written
     */
    static CheckpointReport restore(Path checkpoint, Path directory) {
        return Engine.restore(checkpoint, directory);
    }

    /**
     * Closes the store: rejects new calls, waits for calls and futures in flight, fsyncs, seals the active segment and
     * releases the lock. Idempotent. A store that is not closed loses no acknowledged writes, but takes longer to
     * reopen.
     *
     * <p>It stops waiting for a listener or a future's callback that calls {@code System.exit} or does not return
     * within 10 seconds. The writes of later futures are still applied, but those futures complete only if the callback
     * returns.
     *
     * @throws StoreFailedException if the final fsync fails, or a background fsync failed and no call has reported it
     *     yet. The store is closed regardless and recovers when it is reopened
     * @throws CorruptionException if another program has deleted a segment, and the store could not restore it; the
     *     store is closed regardless
     * @throws StoreIOException if a file cannot be closed; the store is closed regardless
     */
    @Override
    void close();
}
