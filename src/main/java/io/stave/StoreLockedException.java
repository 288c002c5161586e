package io.stave;

import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Thrown when the store is already open for writing, in this process or another.
 *
 * <p>The details of the holder are those it recorded when it opened the store. Any of them may be unknown, for example
 * if it has only just acquired the lock. The lock is released when its process exits, so a crash never leaves a stale
 * lock.
 *
 * @since 0.1
 */
public final class StoreLockedException extends StaveException {
    private static final long serialVersionUID = 1L;
    private static final long UNKNOWN_PID = -1;

    private final String store;
    private final long pid;
    private final @Nullable String host;
    private final @Nullable Instant since;

    /**
     * Creates the exception.
     *
     * @param store the store's directory
     * @param pid the holder's process id, or null if unknown
     * @param host the holder's host name, or null if unknown
     * @param since when the holder opened the store, or null if unknown
     */
    public StoreLockedException(Path store, @Nullable Long pid, @Nullable String host, @Nullable Instant since) {
        super(message(store, pid, host, since), null);
        this.store = store.toString();
        this.pid = pid == null ? UNKNOWN_PID : pid;
        this.host = host;
        this.since = since;
    }

    private static String message(Path store, @Nullable Long pid, @Nullable String host, @Nullable Instant since) {
        if (pid == null) {
            return store + " is open already. The holder has not recorded its identity yet, or the record is"
                    + " unreadable. Try again; if the error persists, 'fuser " + store.resolve("LOCK")
                    + "' finds the process.";
        }
        boolean own = pid == ProcessHandle.current().pid();
        return store + " is open already, held by process " + pid
                + " on host " + (host == null ? "(unknown)" : host)
                + " since " + (since == null ? "(unknown)" : since) + ". "
                + (own
                        ? "That is this process's own pid: share the open Stave instance instead of opening another."
                        : "Close it there or end that process, then open it again.");
    }

    /** {@return the path of the store's directory} */
    public String store() {
        return store;
    }

    /** {@return the process id of the holder, if known} */
    public OptionalLong pid() {
        return pid == UNKNOWN_PID ? OptionalLong.empty() : OptionalLong.of(pid);
    }

    /** {@return the host name of the holder, if known} */
    public Optional<String> host() {
        return Optional.ofNullable(host);
    }

    /** {@return when the holder opened the store, if known} */
    public Optional<Instant> since() {
        return Optional.ofNullable(since);
    }
}
