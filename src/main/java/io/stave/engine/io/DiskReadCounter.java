package io.stave.engine.io;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Linux's count of the bytes that a thread has read from disk. It tells a cache miss from a scheduling delay. */
final class DiskReadCounter {

    private static final Path THREAD = Path.of("/proc/thread-self");
    private static final Pattern READ_BYTES = Pattern.compile("read_bytes: (\\d{1,18})");

    /** Indexed by a hash of the kernel's thread id, which for a virtual thread is its carrier's. */
    private static final AtomicLongArray LAST_SEEN = new AtomicLongArray(1024);

    private DiskReadCounter() {}

    /** Whether the calling thread's count has changed since its last call; false if unknown. Takes about 10 µs. */
    static boolean hasAdvanced() {
        try {
            Path thread = THREAD.resolveSibling(Files.readSymbolicLink(THREAD));
            Matcher found = READ_BYTES.matcher(Files.readString(thread.resolve("io")));
            long bytes = found.find() ? Long.parseLong(found.group(1)) : 0;
            return bytes != LAST_SEEN.getAndSet(Math.floorMod(thread.hashCode(), LAST_SEEN.length()), bytes);
        } catch (IOException e) {
            return false;
        }
    }
}
