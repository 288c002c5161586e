package io.stave.compare.application;

import io.stave.compare.application.Database.Job;
import io.stave.compare.work.WorkerGroup.Worker;
import io.stave.compare.work.WrongResultException;
import java.sql.SQLException;
import java.util.Arrays;
import java.util.BitSet;
import java.util.SplittableRandom;

/** Adds and takes jobs from any number of threads, and checks that each job is taken once and in order. */
final class JobQueue {
    private static final int PAYLOAD_BYTES = 200;

    private final Database database;
    private final byte[] payload = new byte[PAYLOAD_BYTES];
    private final BitSet added = new BitSet();
    private final BitSet taken = new BitSet();

    JobQueue(Database database) {
        this.database = database;
        new SplittableRandom(1).nextBytes(payload);
    }

    /** Returns one thread's worker. It adds a job before it takes one, so it never finds the queue empty. */
    Worker worker() {
        return new Worker() {
            private long previous;

            @Override
            public long some() throws SQLException {
                mark(added, database.addJob(payload), "added");
                Job job = database.takeJob();
                if (job == null || job.id() <= previous || !Arrays.equals(job.payload(), payload)) {
                    throw new WrongResultException("missing, damaged or older job after job " + previous);
                }
                mark(taken, job.id(), "taken");
                previous = job.id();
                return 1;
            }
        };
    }

    void verify() throws SQLException {
        if (!added.equals(taken) || database.takeJob() != null) {
            throw new WrongResultException("the jobs taken differ from the jobs added");
        }
    }

    private static void mark(BitSet ids, long id, String action) {
        int bit = Math.toIntExact(id);
        synchronized (ids) {
            if (ids.get(bit)) {
                throw new WrongResultException("job " + id + " was " + action + " twice");
            }
            ids.set(bit);
        }
    }
}
