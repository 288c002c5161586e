package io.stave.backup.repository;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.backup.repository.BackupTarget.Item;
import io.stave.engine.backup.RecordChecks.Check;
import io.stave.engine.common.Parallel;
import io.stave.engine.io.FileView;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.lock.Platform;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.List;
import java.util.function.ObjIntConsumer;
import org.jspecify.annotations.Nullable;

/** Reads files from a backup target, resuming after dropped connections. */
final class TargetReader {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final int BUFFER_BYTES = 64 << 10;
    private static final int ATTEMPTS = 5;
    private static final long BACKOFF_NANOS = 500_000_000;
    private static final long UNKNOWN = -1;

    /** 8 MiB. A scan reads a long batch twice, and only a longer one than this takes another request. */
    private static final int CACHED_BLOCKS = 128;

    private final BackupTarget target;

    /** A file that is readable whenever the target is reachable. */
    private final String marker;

    TargetReader(BackupTarget target, String marker) {
        this.target = target;
        this.marker = marker;
    }

    /** Reads a whole file, and returns its SHA-256. */
    private interface Attempt {
        String read() throws IOException;
    }

    /** Passes a file to a reader, maybe twice, and returns whether it {@linkplain #matches matches} its checksum. */
    boolean read(Item copy, String name, Parallel.Task<ReadableFile> reader) {
        return matches(copy, () -> {
            try (Download download = new Download(copy.name(), copy.length())) {
                HashedFile file = new HashedFile(name, copy.length(), cachedBlocks(), download::fill);
                reader.run(file);
                return file.finish();
            }
        });
    }

    private int cachedBlocks() {
        return target.isRemote() ? CACHED_BLOCKS : 1;
    }

    /** Opens a file without verifying it. What the disk cannot read is zeros, which no record's checksum accepts. */
    ReadableFile openUnverified(Item copy, String name) {
        Download download = new Download(copy.name(), copy.length());
        FileView.Source source = (into, position) -> {
            int count = into.remaining();
            byte[] block = new byte[Math.min(count, BUFFER_BYTES)];
            for (int done = 0; done < count; done += block.length) {
                int length = Math.min(block.length, count - done);
                download.fillOrZero(position + done, block, length);
                into.put(block, 0, length);
            }
            return count;
        };
        return new FileView(name, copy.length(), source, download::close);
    }

    /** Runs a check on the first of a file's copies that {@linkplain #matches matches} its checksum. */
    CheckResult check(List<Item> copies, Check check) {
        CheckResult[] result = {CheckResult.LOST};
        for (Item copy : copies) {
            if (read(copy, check.name(), file -> result[0] = CheckResult.of(check, file))) {
                return result[0];
            }
        }
        return CheckResult.LOST;
    }

    /**
     * Reads a file and verifies it against the checksum in its name. It counts as corrupt only after two complete reads
     * fail the check, since connections and proxies can also alter data. It is then marked so that the next backup
     * uploads it again; the mark does not prevent reading it.
     *
     * @return whether the file is intact
     * @throws UncheckedIOException if the output fails
     */
    private boolean matches(Item file, Attempt attempt) {
        try {
            for (int i = 0; i < 2; i++) {
                if (file.name().startsWith(Repository.FILES + attempt.read())) {
                    return true;
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (BackupException e) {
            if (e.reason() == Reason.ABSENT) {
                return false;
            }
            if (e.reason() != Reason.DAMAGED) {
                throw e;
            }
        }
        mark(Repository.DAMAGED + file.name().substring(Repository.FILES.length()));
        return false;
    }

    /** Writes the marker of what a read has found. Best effort, since the user may have read-only access. */
    void mark(String name) {
        try {
            target.put(name, new byte[0]);
        } catch (BackupException e) {
            LOG.log(Level.DEBUG, "cannot write the marker " + name, e);
        }
    }

    /** Returns the content of a file, or null if it is longer than the limit. */
    byte @Nullable [] bytes(String name, int limit) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        return read(name, limit, (piece, count) -> out.write(piece, 0, count)) ? out.toByteArray() : null;
    }

    /** Returns the SHA-256 of a file, or null if it is longer than the limit. */
    @Nullable
    String sha256(String name, int limit) {
        MessageDigest digest = Checksums.digest("SHA-256");
        return read(name, limit, (piece, count) -> digest.update(piece, 0, count))
                ? Checksums.hex(digest.digest())
                : null;
    }

    private boolean read(String name, int limit, ObjIntConsumer<byte[]> out) {
        byte[] piece = new byte[BUFFER_BYTES];
        try (Download download = new Download(name, UNKNOWN)) {
            for (int count; (count = download.read(piece, 0, piece.length)) >= 0; ) {
                if (download.at > limit) {
                    return false;
                }
                out.accept(piece, count);
            }
            return true;
        }
    }

    /** A position in a file, with a stream that is reopened after a failure or a seek. */
    private final class Download implements AutoCloseable {
        private final String name;
        private final long length;
        private @Nullable InputStream in;
        private long at;

        Download(String name, long length) {
            this.name = name;
            this.length = length;
        }

        /** See {@link HashedFile.Source}. */
        void fill(long position, byte[] block, int count) {
            if (position != at) {
                close();
                at = position;
            }
            for (int filled = 0; filled < count; ) {
                filled += read(block, filled, count - filled);
            }
        }

        void fillOrZero(long position, byte[] block, int count) {
            try {
                fill(position, block, count);
            } catch (BackupException e) {
                if (e.reason() != Reason.DAMAGED) {
                    throw e;
                }
                Arrays.fill(block, (byte) 0);
            }
        }

        /** Returns the number of bytes, or -1 at the end of the file. */
        int read(byte[] into, int offset, int max) {
            for (int failures = 0; at != length; failures++) {
                try {
                    return tryRead(into, offset, max);
                } catch (IOException e) {
                    close();
                    if (failures == ATTEMPTS) {
                        throw unreadable(name, e);
                    }
                    Platform.park(this, BACKOFF_NANOS * failures);
                }
            }
            return -1;
        }

        private int tryRead(byte[] into, int offset, int max) throws IOException {
            if (in == null) {
                in = target.open(name, at);
            }
            int count = in.read(into, offset, max);
            if (length != UNKNOWN && count < 0) {
                throw new EOFException(at + " of the " + length + " bytes of " + name + " were received");
            }
            at += Math.max(0, count);
            return count;
        }

        @Override
        public void close() {
            TargetReader.close(in);
            in = null;
        }
    }

    private BackupException unreadable(String name, IOException cause) {
        return isMediaError(name)
                ? new BackupException(
                        Reason.DAMAGED, target + "/" + name + " cannot be read: " + cause.getMessage(), cause)
                : new BackupException(
                        Reason.UNREACHABLE,
                        "reading " + name + " from " + target + " keeps failing: " + cause.getMessage(),
                        cause);
    }

    /** Whether an unreadable file points to bad blocks, because the same disk still serves other files. */
    private boolean isMediaError(String name) {
        try {
            return !name.equals(marker) && !target.isRemote() && bytes(marker, BUFFER_BYTES) != null;
        } catch (BackupException e) {
            return false;
        }
    }

    private static void close(@Nullable InputStream in) {
        try {
            if (in != null) {
                in.close();
            }
        } catch (IOException e) {
            // The data has been read, or will be read again.
        }
    }
}
