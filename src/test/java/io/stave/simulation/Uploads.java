package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BlobUpload;
import io.stave.Options;
import io.stave.PendingUpload;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.lock.Platform;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** One resumable upload at a time, which goes on across restarts. */
final class Uploads {

    private final Simulation run;
    private final SortedSet<Integer> acknowledged = new TreeSet<>();
    private Effect.@Nullable Put put;
    private long id;
    private @Nullable BlobUpload open;

    Uploads(Simulation run) {
        this.run = run;
    }

    void use(Dice dice) {
        if (put == null) {
            begin(dice);
        } else if (open == null) {
            run.log("resume upload " + id);
            open = run.store().resumeUpload(id);
            run.ledger.make(Check.UPLOAD, () -> {
                assertArrayEquals(run.keys.key(put.first()), open.key());
                assertTrue(open.chunks().containsAll(acknowledged), "an acknowledged chunk is lost");
            });
            run.reachIf(!acknowledged.isEmpty(), Milestone.UPLOAD_RESUMED);
        }
        byte[] bytes = put.bytes();
        int length = open.chunkLength();
        int chunks = (bytes.length + length - 1) / length;
        for (int i = dice.below(chunks + 1); i > 0; i--) {
            int chunk = dice.below(chunks);
            run.log("write chunk " + chunk);
            open.write(chunk, ByteBuffer.wrap(bytes, chunk * length, Math.min(length, bytes.length - chunk * length)));
            acknowledged.add(chunk);
        }
        if (run.host.faults.disturbance() == null) {
            run.ledger.make(Check.UPLOAD, this::checkListed);
        }
        if (acknowledged.size() == chunks) {
            Writes.make(run, dice, writes -> writes.commit(open, put));
            forget();
        } else if (dice.oneIn(2)) {
            close();
            if (dice.oneIn(6) && run.host.faults.hindrance() == null) {
                expire();
            }
        }
    }

    /** A copy of the store gives the upload up once its lifetime has passed, and frees its space. */
    private void expire() {
        SimulatedDirectory files = run.host.copy();
        Options options = Configuration.plainOptions().uploadLifetime(Duration.ofHours(1));
        try (Stave copy = Engine.open(
                run.host.access(files),
                options.clock(() -> Platform.now().plus(Duration.ofDays(400))),
                run.host.settings())) {
            run.ledger.make(Check.UPLOAD, () -> {
                assertEquals(List.of(), copy.uploads());
                assertThrows(IllegalArgumentException.class, () -> copy.resumeUpload(id));
                assertEquals(List.of(), Disks.list(files, BlobNames.upload(id)));
            });
        }
    }

    private void checkListed() {
        PendingUpload listed = run.store().uploads().stream()
                .filter(upload -> upload.id() == id)
                .findAny()
                .orElse(null);
        if (run.host.faults.disturbance() == null) { // an unreadable one is left out
            assertNotNull(listed, "the upload is not listed");
            assertArrayEquals(open.key(), listed.key());
            assertEquals(open.chunks().size(), listed.chunks());
        }
    }

    private void begin(Dice dice) {
        abortAll();
        Effect.Put next = run.workload.put(dice);
        open = run.store().beginUpload(run.keys.key(next.first()));
        put = next;
        id = open.id();
        run.log("begin upload " + id + " for " + put);
    }

    /** Aborts all uploads, including those that a failed call or an earlier timeline has left. */
    void abortAll() {
        forget();
        for (PendingUpload pending : run.store().uploads()) {
            run.log("abort upload " + pending.id());
            try (BlobUpload upload = run.store().resumeUpload(pending.id())) {
                upload.abort();
            }
        }
    }

    void close() {
        if (open != null) {
            open.close();
            open = null;
        }
    }

    void forget() {
        close();
        put = null;
        acknowledged.clear();
    }
}
