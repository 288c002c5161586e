import io.stave.*;
import java.nio.file.Path;
import java.time.*;

/** A durable job queue. A worker leases a job, and another gets it if the lease runs out. */
class JobQueue {
    record Key(String queue, Instant due, long id) {}
    record Lease(Key key, String payload) {}

    static final Codec<Key> KEYS =
            Codec.tuple(Key::new, Key::queue, Codec.STRING, Key::due, Codec.INSTANT, Key::id, Codec.LONG);

    final Stave store;
    final TypedStave<Key, String> jobs;
    final TypedStave<String, Long> counters;

    JobQueue(Stave store) {
        this.store = store;
        this.jobs = store.space("jobs").typed(KEYS, Codec.STRING);
        this.counters = store.space("counters").typed(Codec.STRING, Codec.LONG);
    }

    void add(String queue, String payload, Instant due) {
        store.runInTransaction(tx -> {
            long id = tx.on(counters).increment("added", 1);
            tx.on(jobs).put(new Key(queue, due, id), payload);
        });
    }

    /** Returns null if no job is due. */
    Lease lease(String queue, Duration timeout) {
        return store.transaction(tx -> {
            Instant now = Instant.now();
            var job = tx.on(jobs).prefix(queue, Codec.STRING).between(null, now, Codec.INSTANT).first();
            if (job == null) {
                return null;
            }
            Key leased = new Key(queue, now.plus(timeout), job.key().id());
            tx.on(jobs).delete(job.key());
            tx.on(jobs).put(leased, job.value());
            return new Lease(leased, job.value());
        });
    }

    /** Returns false if the lease has run out and another worker has taken the job. */
    boolean complete(Lease lease) {
        return store.transaction(tx -> {
            if (!tx.on(jobs).contains(lease.key())) {
                return false;
            }
            tx.on(jobs).delete(lease.key());
            tx.on(counters).increment("completed", 1);
            return true;
        });
    }

    public static void main(String[] args) {
        try (Stave store = Stave.open(Path.of(args[0]))) {
            JobQueue queue = new JobQueue(store);
            queue.add("mail", "welcome ada", Instant.now());
            queue.add("mail", "remind ada", Instant.parse("2100-01-01T09:00:00Z"));
            queue.add("mail", "welcome bob", Instant.now());
            for (Lease job; (job = queue.lease("mail", Duration.ofMinutes(1))) != null; queue.complete(job)) {
                System.out.println("sending: " + job.payload());
            }
        }
    }
}
