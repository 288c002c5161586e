import io.stave.*;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Consumer;

/** A durable job queue that counts its jobs. A worker leases a job, and another gets it if the lease times out. */
class JobQueue {
    final Stave store;
    final DurableQueue<String> jobs;
    final TypedStave<String, Long> counters;

    JobQueue(Stave store) {
        this.store = store;
        this.jobs = store.space("jobs").queue(Codec.STRING);
        this.counters = store.space("counters").typed(Codec.STRING, Codec.LONG);
    }

    void add(String job) {
        store.runInTransaction(tx -> {
            jobs.add(tx, job);
            tx.on(counters).increment("added", 1);
        });
    }

    /** Runs the oldest job, if one arrives within a second. */
    void runNext(Consumer<String> work) {
        DurableQueue.Lease<String> job = jobs.lease(Duration.ofMinutes(1), Duration.ofSeconds(1));
        if (job != null) {
            work.accept(job.value());
            store.runInTransaction(tx -> {
                job.complete(tx);
                tx.on(counters).increment("completed", 1);
            });
        }
    }

    public static void main(String[] args) {
        try (Stave store = Stave.open(Path.of(args[0]))) {
            JobQueue queue = new JobQueue(store);
            queue.add("welcome ada");
            queue.add("welcome bob");
            queue.add("remind ada");
            queue.runNext(job -> System.out.println("sending: " + job));
            queue.runNext(job -> System.out.println("sending: " + job));
        }
    }
}
