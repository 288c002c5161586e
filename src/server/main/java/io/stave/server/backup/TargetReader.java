package io.stave.server.backup;

import io.stave.engine.backup.RecordChecks.Check;
import io.stave.server.backup.BackupException.Reason;
import io.stave.server.backup.BackupTarget.Item;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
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

    private final boolean remote;

    TargetReader(BackupTarget target, String marker, boolean remote) {
        this.target = target;
        this.marker = marker;
        this.remote = remote;
    }

    /** The destination of a file. It is reopened for each attempt. */
    interface Output {
        OutputStream open() throws IOException;
    }

    /** Reads a whole file, and returns its SHA-256. */
    private interface Attempt {
        String read() throws IOException;
    }

    /** Copies a file, and returns whether it {@linkplain #matches matches} its checksum. */
    boolean copy(Item file, Output to) {
        return matches(file, () -> {
            MessageDigest digest = Checksums.digest("SHA-256");
            read(file.name(), file.length(), new DigestOutputStream(to.open(), digest));
            return Checksums.hex(digest.digest());
        });
    }

    /** Runs a check on the first of a file's copies that {@linkplain #matches matches} its checksum. */
    CheckResult check(List<Item> copies, Check check) {
        CheckResult[] result = {CheckResult.LOST};
        for (Item copy : copies) {
            Attempt attempt = () -> {
                try (Download download = new Download(copy.name(), copy.length())) {
                    HashedFile file =
                            new HashedFile(check.name(), copy.length(), remote ? CACHED_BLOCKS : 1, download::fill);
                    result[0] = CheckResult.of(check, file);
                    return file.finish();
                }
            };
            if (matches(copy, attempt)) {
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

    byte[] bytes(String name) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        read(name, UNKNOWN, out);
        return out.toByteArray();
    }

    /** Reads a file up to its known length, or to its end. */
    private void read(String name, long length, OutputStream out) {
        byte[] piece = new byte[BUFFER_BYTES];
        try (Download download = new Download(name, length)) {
            for (int count = download.read(piece, 0); count >= 0; count = download.read(piece, 0)) {
                write(out, piece, count);
            }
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
                filled += read(block, filled);
            }
        }

        /** Reads into the rest of an array. Returns the number of bytes, or -1 at the end of the file. */
        int read(byte[] into, int offset) {
            for (int failures = 0; at != length; failures++) {
                try {
                    return tryRead(into, offset);
                } catch (IOException e) {
                    close();
                    if (failures == ATTEMPTS) {
                        throw unreadable(name, e);
                    }
                    LockSupport.parkNanos(BACKOFF_NANOS * failures);
                }
            }
            return -1;
        }

        private int tryRead(byte[] into, int offset) throws IOException {
            if (in == null) {
                in = target.open(name, at);
            }
            int count = in.read(into, offset, into.length - offset);
            if (length != UNKNOWN && count < 0) {
                throw new EOFException(at + " of the " + length + " bytes of " + name + " were received");
            }
            if (length != UNKNOWN && at + count > length) {
                throw new IOException("received more than the " + length + " bytes of " + name);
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
            return !name.equals(marker) && !remote && bytes(marker).length > 0;
        } catch (BackupException e) {
            return false;
        }
    }

    /** An output failure is not the target's fault and must not be retried. */
    private static void write(OutputStream out, byte[] piece, int count) {
        try {
            out.write(piece, 0, count);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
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
