package io.stave.engine.disk;

import io.stave.engine.disk.DiskLimit.Charge;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** A directory that reports every change of a file's length to a {@link DiskLimit}, and has only its space. */
final class LimitedDirectory implements StoreDirectory {

    /** Holes count toward the limit, so one may take only 1/N of the space that is left. */
    private static final int HOLE_SHARES = 128;

    private static final long MIN_HOLE_BYTES = 4096;

    private final StoreDirectory files;
    private final DiskLimit limit;

    LimitedDirectory(StoreDirectory files, DiskLimit limit) {
        this.files = files;
        this.limit = limit;
    }

    @Override
    public WritableFile create(String name) throws IOException {
        return new LimitedFile(files.create(name), limit.chargeOf(name));
    }

    @Override
    public WritableFile reopen(String name) throws IOException {
        return new LimitedFile(files.reopen(name), limit.chargeOf(name));
    }

    @Override
    public void truncate(String name, long length) throws IOException {
        files.truncate(name, length);
        limit.resized(name, length);
    }

    @Override
    public void trim(String name, long length) throws IOException {
        files.trim(name, length);
        limit.resized(name, length);
    }

    @Override
    public void rename(String from, String to) throws IOException {
        try {
            files.rename(from, to);
        } catch (IOException e) {
            if (isGone(from, e) && !isGone(to, e)) {
                limit.renamed(from, to);
            }
            throw e;
        }
        limit.renamed(from, to);
    }

    @Override
    public boolean delete(String name) throws IOException {
        try {
            boolean deleted = files.delete(name);
            limit.deleted(name);
            return deleted;
        } catch (IOException e) {
            if (isGone(name, e)) {
                limit.deleted(name);
            }
            throw e;
        }
    }

    /** A call that reports a failure may have taken effect. */
    private boolean isGone(String name, IOException failure) {
        try {
            return !files.exists(name);
        } catch (IOException e) {
            failure.addSuppressed(e);
            return false;
        }
    }

    /** The caller then copies the file, which is charged. */
    @Override
    public boolean link(StoreDirectory source, String name) {
        return false;
    }

    @Override
    public long usableBytes() throws IOException {
        return Math.min(files.usableBytes(), Math.max(0, limit.left()));
    }

    @Override
    public long totalBytes() throws IOException {
        return Math.min(files.totalBytes(), limit.limit());
    }

    @Override
    public long maxHoleBytes() {
        return Math.max(MIN_HOLE_BYTES, limit.left() / HOLE_SHARES);
    }

    @Override
    public Path path() {
        return files.path();
    }

    @Override
    public @Nullable String identity() {
        return files.identity();
    }

    @Override
    public long newNonce() {
        return files.newNonce();
    }

    @Override
    public List<String> list() throws IOException {
        return files.list();
    }

    @Override
    public boolean exists(String name) throws IOException {
        return files.exists(name);
    }

    @Override
    public StoreDirectory subdirectory(String name) throws IOException {
        return files.subdirectory(name);
    }

    @Override
    public boolean shares(StoreDirectory other, String name) throws IOException {
        return files.shares(other, name);
    }

    @Override
    public boolean isLinked(String name) {
        return files.isLinked(name);
    }

    @Override
    public ReadableFile open(String name) throws IOException {
        return files.open(name);
    }

    @Override
    public ReadableFile openUncached(String name) throws IOException {
        return files.openUncached(name);
    }

    @Override
    public void forceNames() throws IOException {
        files.forceNames();
    }

    @Override
    public @Nullable Closeable tryLock(String name) throws IOException {
        return files.tryLock(name);
    }

    @Override
    public boolean isLocked(String name) throws IOException {
        return files.isLocked(name);
    }

    @Override
    public void force(String name) throws IOException {
        files.force(name);
    }

    @Override
    public void keepLock() throws IOException {
        files.keepLock();
    }

    @Override
    public void confirmLock() throws IOException {
        files.confirmLock();
    }

    @Override
    public void awaitEarlierLock() {
        files.awaitEarlierLock();
    }

    @Override
    public void keepReplacedLockIf(BooleanSupplier isLastHolder) {
        files.keepReplacedLockIf(isLastHolder);
    }

    @Override
    public Mapping allocate(long bytes) {
        return files.allocate(bytes);
    }

    @Override
    public void close() throws IOException {
        files.close();
    }

    private final class LimitedFile implements WritableFile {
        private final WritableFile file;
        private final Charge charge;

        LimitedFile(WritableFile file, Charge charge) {
            this.file = file;
            this.charge = charge;
        }

        @Override
        public String name() {
            return file.name();
        }

        @Override
        public void write(ByteBuffer source, long position) throws IOException {
            limit.grow(name(), charge, position + source.remaining());
            file.write(source, position);
        }

        @Override
        public void overwrite(ByteBuffer source, long position) throws IOException {
            file.overwrite(source, position);
        }

        @Override
        public void extend(long length) throws IOException {
            limit.grow(name(), charge, length);
            file.extend(length);
        }

        @Override
        public void force() throws IOException {
            file.force();
        }

        @Override
        public void writeBack(long position, long length) throws IOException {
            file.writeBack(position, length);
        }

        @Override
        public void close() throws IOException {
            file.close();
        }
    }
}
