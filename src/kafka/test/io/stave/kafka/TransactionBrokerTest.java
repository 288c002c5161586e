package io.stave.kafka;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.kafka.CountingApplication.Fault;
import io.stave.kafka.CountingApplication.Report;
import io.stave.kafka.CountingApplication.Setup;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Crashes {@link CountingApplication}, which checks each value that it reads, against a real broker. */
@Tag("long")
@Timeout(600)
class TransactionBrokerTest {

    private static final int KEYS = 5000;

    /** Each run reads every key. */
    private static final int STEP = 4 * KEYS;

    /** A put in each of three stores, and the removal of a session. */
    private static final int CHANGES_PER_RECORD = 4;

    @TempDir
    Path directory;

    private final Random random = new Random(Long.getLong("stave.crash.seed", 1));
    private String address;
    private long sent;

    @Test
    void crashRestoresAtMostTheLastCommit() throws Exception {
        try (LoopbackBroker broker = new LoopbackBroker(directory.resolve("broker"))) {
            address = broker.address();
            run(false, Fault.KILL);
            Report last = run(true, Fault.KILL_IN_COMMIT);
            assertTrue(last.restored() > 0, "the unclean stores of a run without transactions are restored");

            long restored = run(true, Fault.KILL).restored();
            assertTrue(
                    restored <= CHANGES_PER_RECORD * last.largestTransaction(), restored + " restored after " + last);

            assertEquals(0, run(true, Fault.EXCEPTION).restored());
            assertEquals(0, run(false, Fault.KILL).restored());
        }
    }

    private Report run(boolean transactional, Fault fault) throws Exception {
        CountingApplication.sendInput(address, STEP);
        sent += STEP;
        Report report = new Setup(directory.resolve("counts"), address, true, transactional, true, KEYS)
                .run(fault, sent - KEYS - random.nextInt(KEYS));
        System.out.println(fault + ": " + report);
        return report;
    }
}
