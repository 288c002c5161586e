package io.stave.crash.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Options;
import io.stave.crash.store.LargeValueWorkload.Action;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Scratch;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests values larger than the heap, in processes that are killed partway through.
 * {@code -Dstave.crash.largeBytes=5368709120} runs a campaign. {@code -Dstave.crash.seed=…} repeats its content and
 * order.
 */
@Tag("proof")
@Tag("long")
class LargeValueCrashIT {

    /** Less than the value's size, so that it cannot be held in memory. */
    private static final List<String> LITTLE_MEMORY =
            List.of("-Xmx64m", "-XX:MaxDirectMemorySize=64m", "-XX:TieredStopAtLevel=4");

    private static final long DEFAULT_BYTES = 96L << 20;

    /** The lowest plausible combined throughput of disk, generator and digest. */
    private static final long BYTES_PER_SECOND = 8L << 20;

    private final long seed = Long.getLong("stave.crash.seed", System.nanoTime());

    /** The extra byte makes the last chunk a short one. */
    private final LargeValue value = new LargeValue(seed, Long.getLong("stave.crash.largeBytes", DEFAULT_BYTES) + 1);

    private final Duration timeout = Jvm.TIMEOUT.plusSeconds(value.length() / BYTES_PER_SECOND);

    @Test
    void killedUploadResumesWithTheMissingChunks() throws Exception {
        withScratch("upload", scratch -> {
            Path store = scratch.resolve("store");
            int all = value.chunks(Options.defaults().blobChunkLength());
            TreeSet<Integer> acknowledged =
                    chunks(killHalfWay(Action.UPLOAD, store, value, LargeValueWorkload.SENT, all / 2));
            TreeSet<Integer> found;
            int sent;
            try (Jvm child = start(Action.RESUME, store, value)) {
                end(child);
                found = chunks(child.lines(LargeValueWorkload.FOUND));
                sent = chunks(child.lines(LargeValueWorkload.SENT)).size();
            }
            assertTrue(found.containsAll(acknowledged), () -> acknowledged + " were acknowledged, found " + found);
            assertTrue(acknowledged.size() < all, "the kill came too late");
            assertEquals(all - found.size(), sent, "only the missing chunks are sent");
            read(store, value);
            assertEquals(1, count(store, ".blob"));
            assertEquals(0, count(store, ".upload"));
            System.out.println("Upload of " + value.length() + " bytes: killed after " + acknowledged.size() + " of "
                    + all + " chunks, resumed with " + found.size() + ". Seed " + seed);
        });
    }

    @Test
    void killedPutKeepsTheOldValueAndLeavesNoFile() throws Exception {
        withScratch("put", scratch -> {
            Path store = scratch.resolve("store");
            try (Jvm child = start(Action.PUT, store, value)) {
                end(child);
            }
            LargeValue other = new LargeValue(seed + 1, value.length());
            List<String> parts =
                    killHalfWay(Action.PUT, store, other, LargeValueWorkload.PART, LargeValueWorkload.PARTS / 2);
            assertEquals(2, count(store, ".blob"), "the kill came too early or too late");
            read(store, value);
            assertEquals(1, count(store, ".blob"), "the killed put's blob file is deleted");
            System.out.println("Put of " + value.length() + " bytes: killed at " + parts.size() + "/"
                    + LargeValueWorkload.PARTS + " of an overwrite, the old value is intact. Seed " + seed);
        });
    }

    /** A test that runs in a scratch directory. */
    private interface TestBody {
        void in(Path scratch) throws Exception;
    }

    private void withScratch(String name, TestBody body) throws Exception {
        Scratch scratch = Scratch.create(name);
        try {
            body.in(scratch.path());
        } catch (AssertionError | RuntimeException e) {
            throw scratch.failed("Seed " + seed, e);
        }
        scratch.delete();
    }

    private static Jvm start(Action action, Path store, LargeValue value) throws IOException {
        return Jvm.start(LargeValueWorkload.class, LITTLE_MEMORY, LargeValueWorkload.arguments(action, store, value));
    }

    /** Kills a child once it has printed a tag {@code times} times, and returns the lines with that tag. */
    private List<String> killHalfWay(Action action, Path store, LargeValue value, String word, int times)
            throws Exception {
        try (Jvm child = start(action, store, value)) {
            child.await(timeout, () -> child.lines(word).size() >= times, times + " times " + word);
            assertEquals(Jvm.KILLED, child.kill(), () -> "the process exited before it was killed:\n" + child.output());
            return child.lines(word);
        }
    }

    private void end(Jvm child) throws InterruptedException {
        assertEquals(0, child.join(timeout), child::output);
        assertTrue(child.printed(Run.CLOSED) && !child.printed(Run.VIOLATION), child::output);
    }

    private void read(Path store, LargeValue expected) throws Exception {
        String digest = expected.digest();
        try (Jvm child = start(Action.READ, store, expected)) {
            end(child);
            assertEquals(List.of(LargeValueWorkload.STREAMED + ' ' + digest), child.lines(LargeValueWorkload.STREAMED));
            assertEquals(
                    List.of(LargeValueWorkload.TRANSFERRED + ' ' + digest),
                    child.lines(LargeValueWorkload.TRANSFERRED));
        }
    }

    /** The numbers in lines like {@code SENT 7} and {@code FOUND [1, 2]}. */
    private static TreeSet<Integer> chunks(List<String> lines) {
        List<String> words = new ArrayList<>();
        lines.forEach(line -> words.addAll(Arrays.asList(line.split("[^0-9]+"))));
        TreeSet<Integer> numbers = new TreeSet<>();
        words.stream().filter(word -> !word.isEmpty()).map(Integer::valueOf).forEach(numbers::add);
        return numbers;
    }

    private static long count(Path store, String suffix) throws IOException {
        try (Stream<Path> files = Files.list(store)) {
            return files.filter(file -> file.toString().endsWith(suffix)).count();
        }
    }
}
