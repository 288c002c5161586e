package io.stave.server.cluster.node;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;

class RemoteLogPositionsTest {

    /** Otherwise its hand-off would overwrite a lock that was granted in the meantime. */
    @Test
    void remoteLogPositionsReceivedWhilePartitionedAreIgnored() {
        RemoteLogPositions logs = new RemoteLogPositions();
        assertEquals(0, logs.time(2));
        logs.update(2, 10_000, 0, 7, false);
        long time = logs.time(2);
        logs.update(2, 20_000, 0, 9, true);
        assertEquals(7, logs.version(2));
        assertEquals(time, logs.time(2));
        logs.update(2, 30_000, 0, 9, false);
        assertEquals(9, logs.version(2));
    }
}
