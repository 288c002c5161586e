package io.stave.server.backup;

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
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/** Reads files from a backup target, resuming after dropped connections. */
final class TargetReader {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final int BUFFER_BYTES = 64 << 10;
    private static final int ATTEMPTS = 5;
    private static final long BACKOFF_NANOS = 500_000_000;
    private static final long UNKNOWN = -1;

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

    /**
     * Reads a file and verifies it against the checksum in its name. It counts as corrupt only after two complete reads
     * fail the check, since connections and proxies can also alter data. It is then marked so that the next backup
     * uploads it again; the mark does not prevent reading it.
     *
     * @return whether the file is intact
     * @throws UncheckedIOException if the output fails
     */
    boolean copy(Item file, Output to) {
        try {
            for (int attempt = 0; attempt < 2; attempt++) {
                MessageDigest digest = Checksums.digest("SHA-256");
                read(file.name(), file.length(), new DigestOutputStream(open(to), digest));
                if (file.name().startsWith(Repository.FILES + Checksums.hex(digest.digest()))) {
                    return true;
                }
            }
        } catch (BackupException e) {
            if (e.reason() == Reason.ABSENT) {
                return false;
            }
            if (e.reason() != Reason.DAMAGED) {
                throw e;
            }
        }
        mark(file);
        return false;
    }

    /** Marks a file as corrupt. Best effort, since the user may have read-only access. */
    private void mark(Item damaged) {
        try {
            target.put(Repository.DAMAGED + damaged.name().substring(Repository.FILES.length()), new byte[0]);
        } catch (BackupException e) {
            LOG.log(Level.DEBUG, "cannot mark a backup file as damaged", e);
        }
    }

    private static OutputStream open(Output to) {
        try {
            return to.open();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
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
        long at = 0;
        for (int failures = 0; ; failures++) {
            IOException broken;
            InputStream in = null;
            try {
                in = target.open(name, at);
                for (int count = in.read(piece); count >= 0; count = at == length ? -1 : in.read(piece)) {
                    if (length != UNKNOWN && at + count > length) {
                        throw new IOException("received more than the " + length + " bytes of " + name);
                    }
                    write(out, piece, count);
                    at += count;
                    failures = 0;
                }
                if (length == UNKNOWN || at == length) {
                    return;
                }
                throw new EOFException(at + " of the " + length + " bytes of " + name + " were received");
            } catch (IOException e) {
                broken = e;
            } finally {
                close(in);
            }
            if (failures == ATTEMPTS) {
                throw isMediaError(name)
                        ? new BackupException(
                                Reason.DAMAGED, target + "/" + name + " cannot be read: " + broken.getMessage(), broken)
                        : new BackupException(
                                Reason.UNREACHABLE,
                                "reading " + name + " from " + target + " keeps failing: " + broken.getMessage(),
                                broken);
            }
            LockSupport.parkNanos(BACKOFF_NANOS * failures);
        }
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
