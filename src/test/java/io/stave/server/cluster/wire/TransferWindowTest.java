package io.stave.server.cluster.wire;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayDeque;
import java.util.Deque;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TransferWindowTest {

    private static final double SECOND = 1e9;

    /** A chunk in flight. */
    private record Sent(double asked, double comes) {}

    /** Chunks cross a link sequentially for 90 simulated seconds. */
    @ParameterizedTest
    @CsvSource({"0.5, 100", "0.5, 1000", "10, 100", "40, 100", "40, 1000", "150, 100", "300, 100"})
    void windowSaturatesTheLinkWithLittleQueueing(double roundTripMillis, double megabits) {
        double way = roundTripMillis * SECOND / 1000 / 2;
        double length = TransferThrottle.CHUNK_BYTES * 8 / (megabits * 1e6) * SECOND;
        TransferWindow window = new TransferWindow(64, 0);
        Deque<Sent> underWay = new ArrayDeque<>();
        double now = 0;
        double free = 0;
        double waited = 0;
        long pieces = 0;
        while (now < 90 * SECOND) {
            while (underWay.size() < window.size()) {
                double begins = Math.max(free, now + way);
                waited += begins - now - way;
                free = begins + length;
                underWay.add(new Sent(now, free + way));
                pieces++;
            }
            Sent first = underWay.remove();
            now = first.comes();
            window.onResponse((long) first.asked(), (long) now);
        }
        assertTrue(pieces * length / now > 0.85, "used " + pieces * length / now);
        assertTrue(waited / pieces < 0.05 * SECOND, "waited " + waited / pieces / SECOND + " s on average");
    }
}
