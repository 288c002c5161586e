package io.stave.server.backup;

import io.stave.server.backup.BackupException.Reason;
import io.stave.server.backup.Target.Item;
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

/** Reads files of a target, and goes on where a connection breaks off. */
final class Reading {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final int PIECE = 64 << 10;
    private static final int ATTEMPTS = 5;
    private static final long PAUSE_NANOS = 500_000_000;
    private static final long UNKNOWN = -1;

    private final Target target;

    /** A file that can be read if the target answers at all. */
    private final String marker;

    private final boolean remote;

    Reading(Target target, String marker, boolean remote) {
        this.target = target;
        this.marker = marker;
        this.remote = remote;
    }

    /** Where a file goes; each attempt to read it opens it again. */
    interface Output {
        OutputStream open() throws IOException;
    }

    /**
     * Reads a file and compares it with the checksum in its name. It counts as damaged if all its bytes have come and
     * are wrong, and once more, for connections and proxies alter some too. Then it is marked, so that the next backup
     * stores it again; the mark keeps nobody from reading it.
     *
     * @return whether it is good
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

    /** Whoever may only read leaves it at that. */
    private void mark(Item damaged) {
        try {
            target.put(Repository.DAMAGED + damaged.name().substring(Repository.FILES.length()), new byte[0]);
        } catch (BackupException e) {
            LOG.log(Level.DEBUG, "a damaged file cannot be marked as such", e);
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

    /** Reads a file of a length that is known, or to its end. */
    private void read(String name, long length, OutputStream out) {
        byte[] piece = new byte[PIECE];
        long at = 0;
        for (int failures = 0; ; failures++) {
            IOException broken;
            InputStream in = null;
            try {
                in = target.open(name, at);
                for (int count = in.read(piece); count >= 0; count = at == length ? -1 : in.read(piece)) {
                    if (length != UNKNOWN && at + count > length) {
                        throw new IOException("more has come than the " + length + " bytes of " + name);
                    }
                    write(out, piece, count);
                    at += count;
                    failures = 0;
                }
                if (length == UNKNOWN || at == length) {
                    return;
                }
                throw new EOFException(at + " of the " + length + " bytes of " + name + " have come");
            } catch (IOException e) {
                broken = e;
            } finally {
                close(in);
            }
            if (failures == ATTEMPTS) {
                throw isOnDiskThatAnswers(name)
                        ? new BackupException(
                                Reason.DAMAGED, target + "/" + name + " cannot be read: " + broken.getMessage(), broken)
                        : new BackupException(
                                Reason.UNREACHABLE,
                                "reading " + name + " from " + target + " breaks off again and again: "
                                        + broken.getMessage(),
                                broken);
            }
            LockSupport.parkNanos(PAUSE_NANOS * failures);
        }
    }

    /** Whether a file that cannot be read lies on a bad place of a disk that has others. */
    private boolean isOnDiskThatAnswers(String name) {
        try {
            return !name.equals(marker) && !remote && bytes(marker).length > 0;
        } catch (BackupException e) {
            return false;
        }
    }

    /** What fails here is not the target, and not to be tried again. */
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
            // Everything that is wanted was read, or is read again.
        }
    }
}
