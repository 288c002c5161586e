package io.stave.cli.tour;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.StringReader;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Tests the acknowledgements that the tour's child process sends, and the log that records them. */
class AckTest {
    private static final Ack PUT = new Ack(Ack.Kind.PUT, 17, 345, -12);

    @Test
    void everyAckRoundTrips() throws IOException {
        for (Ack.Kind kind : Ack.Kind.values()) {
            for (int checksum : new int[] {0, -1, Integer.MAX_VALUE, Integer.MIN_VALUE}) {
                Ack ack = new Ack(kind, 1_234_567, Long.MAX_VALUE / 100, checksum);
                assertEquals(ack, parse(ack.line()));
            }
        }
    }

    @Test
    void unrelatedLinesAreNotParsedAsAcks() throws IOException {
        assertNull(parse(""));
        assertNull(parse("OpenJDK 64-Bit Server VM warning: something"));
        assertNull(parse("stave-tour BURN 1 2 3"));
        assertNull(parse("stave-tour PUT 1 2"));
        assertNull(parse(" " + PUT.line()));
    }

    @Test
    void readerSkipsNoiseAndTornLines() throws IOException {
        BufferedReader reader = reader(PUT.line() + "\nsome noise\n" + PUT.line() + "\nstave-tour PUT 1 2 3");
        assertEquals(PUT, Ack.read(reader));
        assertEquals(PUT, Ack.read(reader));
        assertNull(Ack.read(reader));
        assertNull(Ack.read(reader));
    }

    private static @Nullable Ack parse(String line) throws IOException {
        return Ack.read(reader(line + "\n"));
    }

    private static BufferedReader reader(String text) {
        return new BufferedReader(new StringReader(text));
    }

    @Test
    void ackLogKeepsLastWritePerFileAndCountsAllWrites() {
        AckLog log = new AckLog(3);
        log.record(new Ack(Ack.Kind.PUT, 0, 1, 7));
        log.record(new Ack(Ack.Kind.PUT, 1, 2, 8));
        log.record(new Ack(Ack.Kind.SKIP, 2, 0, 0));
        assertFalse(log.changed(0));
        assertTrue(log.changed(2), "a skipped file gets no further changes");
        log.record(new Ack(Ack.Kind.OVERWRITE, 0, 3, 9));
        log.record(new Ack(Ack.Kind.DELETE, 1, 4, 0));
        assertEquals(new Ack(Ack.Kind.OVERWRITE, 0, 3, 9), log.last(0));
        assertEquals(new Ack(Ack.Kind.DELETE, 1, 4, 0), log.last(1));
        assertNull(log.last(2));
        assertTrue(log.changed(0) && log.changed(1));
        assertEquals(2, log.puts());
        assertEquals(2, log.changes());
    }

    @Test
    void changeIsInFlightUntilAcknowledged() {
        AckLog log = new AckLog(2);
        log.record(new Ack(Ack.Kind.PUT, 0, 1, 7));
        log.markInFlight(0);
        log.markInFlight(1);
        assertTrue(log.inFlight(0));
        log.record(new Ack(Ack.Kind.OVERWRITE, 0, 2, 7));
        assertFalse(log.inFlight(0));
        assertEquals(1, log.inFlight());
    }
}
