package io.stave.server.backup;

import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Knows what targets are asked and when each answer is due. A disk of the network may never answer, and a thread that
 * waits for it can neither say so nor be ended.
 */
final class Patience {

    /** No answer takes longer, even if all attempts but the last end at their limits. */
    private static final Duration SHORTEST = Duration.ofSeconds(40);

    /** There may be thousands of pages. */
    private static final Duration LIST = Duration.ofMinutes(5);

    /** Whoever sends fewer bytes a second will not come to an end. */
    private static final long SLOWEST = 30_000;

    private final Duration shortest;
    private final Set<Request> pending = ConcurrentHashMap.newKeySet();

    Patience() {
        this(SHORTEST);
    }

    Patience(Duration shortest) {
        this.shortest = shortest;
    }

    /** Something that a target was asked, until it is closed. */
    private final class Request implements AutoCloseable {
        private final String what;
        private final long begun = System.nanoTime();
        private final Duration allowed;

        Request(String what, Duration more) {
            this.what = what;
            this.allowed = shortest.plus(more);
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

    /** {@return what a target has not answered in time; empty if it has answered everything} */
    String complaint() {
        return pending.stream()
                .filter(Request::isLate)
                .findAny()
                .map(request -> request.what + " has had no end for " + request.allowed.toSeconds() + " s")
                .orElse("");
    }

    /** {@return the same target, whose answers are waited for here} */
    Target watch(Target target) {
        return new Watched(target);
    }

    private final class Watched implements Target {
        private final Target target;

        Watched(Target target) {
            this.target = target;
        }

        private Request request(String what, String name, long bytes) {
            return new Request(what + " " + target + "/" + name, Duration.ofSeconds(bytes / SLOWEST));
        }

        @Override
        public List<Item> list(String prefix) {
            try (Request unused = new Request("listing " + target + "/" + prefix, LIST)) {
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
        public void put(String name, Path file) throws IOException {
            try (Request unused = request("writing", name, Files.size(file))) {
                target.put(name, file);
            }
        }

        @Override
        public InputStream open(String name, long from) throws IOException {
            try (Request unused = request("reading", name, 0)) {
                return new FilterInputStream(target.open(name, from)) {
                    @Override
                    public int read(byte[] to, int offset, int most) throws IOException {
                        try (Request unusedToo = request("reading", name, 0)) {
                            return super.read(to, offset, most);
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
        public void clean() {
            try (Request unused = new Request("tidying " + target, LIST)) {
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
