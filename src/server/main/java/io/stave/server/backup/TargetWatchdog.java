package io.stave.server.backup;

import io.stave.backup.repository.BackupTarget;
import io.stave.engine.io.ReadableFile;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Detects hung operations on backup targets by tracking each pending one with a deadline. A network file system may
 * hang forever, and the blocked thread can neither report that nor be interrupted.
 */
final class TargetWatchdog {

    /** A request to S3 gets this in addition to the time of all its attempts. */
    private static final Duration BASE_TIMEOUT = Duration.ofSeconds(40);

    /** A listing may have thousands of pages. */
    private static final Duration LIST_TIMEOUT = Duration.ofMinutes(5);

    /** A transfer slower than this is considered stuck. */
    private static final long MIN_BYTES_PER_SECOND = 30_000;

    private final Duration baseTimeout;
    private final Set<Request> pending = ConcurrentHashMap.newKeySet();

    TargetWatchdog() {
        this(BASE_TIMEOUT);
    }

    TargetWatchdog(Duration shortest) {
        this.baseTimeout = shortest;
    }

    /** A pending operation; closed when it ends. */
    private final class Request implements AutoCloseable {
        private final String what;
        private final long begun = System.nanoTime();
        private final Duration allowed;

        Request(String what, Duration more) {
            this.what = what;
            this.allowed = baseTimeout.plus(more);
            boolean unused = pending.add(this);
        }

        boolean isLate() {
            return System.nanoTime() - begun > allowed.toNanos();
        }

        @Override
        public void close() {
            boolean unused = pending.remove(this);
        }
    }

    /** {@return a description of an overdue operation, or an empty string} */
    String describeOverdue() {
        return pending.stream()
                .filter(Request::isLate)
                .findAny()
                .map(request -> request.what + " has not finished after " + request.allowed.toSeconds() + " s")
                .orElse("");
    }

    /** {@return a wrapper of the target whose operations this watchdog tracks} */
    BackupTarget watch(BackupTarget target) {
        return new Watched(target);
    }

    @SuppressWarnings("try") // a Request is tracked until it is closed, and not used otherwise
    private final class Watched implements BackupTarget {
        private final BackupTarget target;

        Watched(BackupTarget target) {
            this.target = target;
        }

        private Request request(String what, String name, long bytes) {
            Duration more = target instanceof S3Target
                    ? S3Target.maxDuration(bytes)
                    : Duration.ofSeconds(bytes / MIN_BYTES_PER_SECOND);
            return new Request(what + " " + target + "/" + name, more);
        }

        @Override
        public List<Item> list(String prefix) {
            try (Request unused = new Request("listing " + target + "/" + prefix, LIST_TIMEOUT)) {
                return target.list(prefix);
            }
        }

        @Override
        public boolean isEmpty() {
            try (Request unused = request("listing", "", 0)) {
                return target.isEmpty();
            }
        }

        @Override
        public void put(String name, byte[] content) {
            try (Request unused = request("writing", name, content.length)) {
                target.put(name, content);
            }
        }

        @Override
        public long put(String name, ReadableFile file) throws IOException {
            try (Request unused = request("writing", name, file.length())) {
                return target.put(name, file);
            }
        }

        @Override
        public InputStream open(String name, long from) throws IOException {
            try (Request unused = request("reading", name, 0)) {
                return new FilterInputStream(target.open(name, from)) {
                    @Override
                    public int read(byte[] to, int offset, int max) throws IOException {
                        try (Request unusedToo = request("reading", name, 0)) {
                            return super.read(to, offset, max);
                        }
                    }
                };
            }
        }

        @Override
        public void delete(String name) {
            try (Request unused = request("deleting", name, 0)) {
                target.delete(name);
            }
        }

        @Override
        public boolean isRemote() {
            return target.isRemote();
        }

        @Override
        public void clean() {
            try (Request unused = new Request("cleaning up " + target, LIST_TIMEOUT)) {
                target.clean();
            }
        }

        @Override
        public void close() {
            target.close();
        }

        @Override
        public String toString() {
            return target.toString();
        }
    }
}
