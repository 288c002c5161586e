package io.stave.server.cluster.wire;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayDeque;
import java.util.Deque;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TransferWindowTest {

    private static final double SECOND = 1e9;

    /** A chunk in flight. */
    private record Sent(double sentAt, double arrivesAt) {}

    /** Chunks cross a link sequentially for 90 simulated seconds. */
    @ParameterizedTest
    @CsvSource({"0.5, 100", "0.5, 1000", "10, 100", "40, 100", "40, 1000", "150, 100", "300, 100"})
    void transferWindowSaturatesTheLinkWithLittleQueueing(double roundTripMillis, double megabits) {
        double oneWay = roundTripMillis * SECOND / 1000 / 2;
        double length = TransferThrottle.CHUNK_BYTES * 8 / (megabits * 1e6) * SECOND;
        TransferWindow window = new TransferWindow(64, 0);
        Deque<Sent> inFlight = new ArrayDeque<>();
        double now = 0;
        double free = 0;
        double waited = 0;
        long chunks = 0;
        while (now < 90 * SECOND) {
            while (inFlight.size() < window.size()) {
                double begins = Math.max(free, now + oneWay);
                waited += begins - now - oneWay;
                free = begins + length;
                inFlight.add(new Sent(now, free + oneWay));
                chunks++;
            }
            Sent first = inFlight.remove();
            now = first.arrivesAt();
            window.onResponse((long) first.sentAt(), (long) now);
        }
        assertTrue(chunks * length / now > 0.85, "used " + chunks * length / now);
        assertTrue(waited / chunks < 0.05 * SECOND, "waited " + waited / chunks / SECOND + " s on average");
    }
}
