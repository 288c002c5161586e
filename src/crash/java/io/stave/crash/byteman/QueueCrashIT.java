package io.stave.crash.byteman;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Codec;
import io.stave.DurableQueue;
import io.stave.Stave;
import io.stave.crashtest.CrashTest;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks a {@link DurableQueue} after a crash, a power cut or a failure at each of its writes. */
@Tag("long")
class QueueCrashIT extends KitFixture {

    /** The elements of both queues after each step of the workload. */
    private static final List<String> STATES = List.of(
            "[] []", "[a] []", "[a, b, c] []", "[b, c] []", "[b, c, d] []", "[b, d] []", "[b] [d]", "[b, e] [d]");

    private static DurableQueue<String> queue(Stave store, String name) {
        return store.space(name).queue(Codec.STRING);
    }

    private static void work(Stave store, Consumer<String> done) {
        DurableQueue<String> jobs = queue(store, "jobs");
        Duration hour = Duration.ofHours(1);
        jobs.add("a");
        done.accept("add");
        store.runInTransaction(tx -> List.of("b", "c").forEach(job -> jobs.add(tx, job)));
        done.accept("add two");
        assertEquals("a", jobs.poll());
        done.accept("poll");
        assertEquals("b", jobs.lease(hour, hour).value()); // and never completed
        jobs.add("d");
        done.accept("add");
        assertTrue(jobs.lease(hour, hour).complete());
        done.accept("complete");
        DurableQueue.Lease<String> moved = jobs.lease(hour, hour);
        store.runInTransaction(tx -> {
            moved.complete(tx);
            queue(store, "results").add(tx, moved.value());
        });
        done.accept("move");
        jobs.add("e");
        done.accept("add");
    }

    private static List<String> drain(DurableQueue<String> queue) {
        return Stream.generate(queue::poll).takeWhile(Objects::nonNull).toList();
    }

    private static void check(Stave store, List<String> done) {
        String found = drain(queue(store, "jobs")) + " " + drain(queue(store, "results"));
        List<String> allowed = STATES.subList(done.size(), Math.min(done.size() + 2, STATES.size()));
        assertTrue(allowed.contains(found), () -> found + " is not one of " + allowed);
    }

    @Test
    void nothingIsLostReorderedOrHalfMoved() {
        CrashTest.of(QueueCrashIT::work)
                .powerCuts()
                .only("replay,after write,write 1 fails,batch: last record")
                .verify(QueueCrashIT::check);
        assertFinds("batch: last record.* ok|after write.* ok", printed);
    }
}
