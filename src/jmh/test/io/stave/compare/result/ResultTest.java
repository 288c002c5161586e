package io.stave.compare.result;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.compare.peer.DurabilityGuarantee;
import io.stave.compare.peer.Mode;
import io.stave.compare.result.Cells.Row;
import io.stave.compare.result.Measurement.Cell;
import io.stave.compare.result.Measurement.Status;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;

/** Tests benchmark results: medians, fairness rules and serialization. */
class ResultTest {
    private static final Cell CELL = new Cell("get-1", 1_000, 100);
    private static final Row OURS = new Row("stave", "PUT");
    private static final Row THEIRS = new Row("lmdb", "PUT");

    @Test
    void medianOfAnEvenCountIsTheMeanOfTheMiddleTwo() {
        assertEquals(new Spread(2.5, 1, 9, 4), Spread.of(List.of(9.0, 2.0, 1.0, 3.0)));
        assertEquals(new Spread(3, 1, 9, 3), Spread.of(List.of(9.0, 3.0, 1.0)));
        assertEquals(new Spread(7, 7, 7, 1), Spread.of(List.of(7.0)));
    }

    @Test
    void medianRejectsEmptyInputAndNaN() {
        assertThrows(IllegalArgumentException.class, () -> Spread.of(List.of()));
        assertThrows(IllegalArgumentException.class, () -> Spread.of(List.of(1.0, Double.NaN)));
    }

    @Test
    void failedRoundIsExcludedAndReported() {
        Cells cells = new Cells(run(
                measured(0, "stave", 20),
                measured(0, "lmdb", 10),
                measured(1, "stave", 90),
                new Measurement(1, "get-1", "lmdb", "PUT", 1_000, 100, Status.TIMEOUT, "too long", 60, Map.of())));
        assertEquals(Optional.of(new Spread(10, 10, 10, 1)), cells.spread(CELL, THEIRS, "opsPerSecond"));
        assertTrue(cells.any(CELL, THEIRS, Status.TIMEOUT));
        assertFalse(cells.any(CELL, OURS, Status.TIMEOUT));
    }

    @Test
    void fairnessSeparatesSyncedFromUnsyncedPeers() {
        assertTrue(Fairness.admits(Mode.FORCED, DurabilityGuarantee.FORCED));
        assertFalse(Fairness.admits(Mode.FORCED, DurabilityGuarantee.PROCESS_CRASH));
        assertFalse(Fairness.admits(Mode.FORCED, null));
        assertFalse(Fairness.admits(Mode.UNFORCED, DurabilityGuarantee.FORCED));
        assertTrue(Fairness.admits(Mode.UNFORCED, DurabilityGuarantee.NOTHING));
        assertThrows(
                IllegalArgumentException.class,
                () -> Fairness.check(List.of(
                        DurabilityGuarantee.FORCED, DurabilityGuarantee.FORCED, DurabilityGuarantee.PROCESS_CRASH)));
        assertDoesNotThrow(() -> Fairness.check(List.of(DurabilityGuarantee.FORCED, DurabilityGuarantee.FORCED)));
        assertDoesNotThrow(
                () -> Fairness.check(List.of(DurabilityGuarantee.NOTHING, DurabilityGuarantee.PROCESS_CRASH)));
    }

    @Test
    void runRoundTripsThroughJson() throws IOException {
        Run run = new Run(
                Map.of("kernel", "Linux \"6\""),
                Map.of(
                        "stave",
                        new Run.PeerFacts(
                                "Stave", "1", "FORCED", "null", true, "none", List.of("-X"), List.of("a = b: c"))),
                List.of(
                        measured(0, "stave", 1.0 / 3),
                        new Measurement(
                                2, "load", "x", "ASYNC", 100_000_000, 16_384, Status.FAILED, "é\n|", 1e-9, Map.of())));
        assertEquals(run, Run.fromJson(run.toJson()));
    }

    @Test
    void replacedPartLeavesNothingBehindAndOthersKeepTheirFacts() {
        Measurement scans = new Measurement(0, "scans", "stave", "PUT", 1_000, 100, Status.OK, "", 1, Map.of());
        Predicate<Measurement> inMemory = one -> one.work().equals("get-1");
        Run run = Run.NOTHING
                .with("in-memory", inMemory, part(Map.of("commit", "aaa", "heap", "1g"), measured(0, "lmdb", 1)))
                .with("scans", inMemory.negate(), part(Map.of("commit", "bbb"), scans))
                .with("in-memory", inMemory, part(Map.of("commit", "ccc"), measured(0, "stave", 2)));
        assertEquals(List.of(scans, measured(0, "stave", 2)), run.measurements());
        assertEquals(Set.of("stave"), run.peers().keySet());
        assertEquals(Map.of("commit", "ccc"), run.factsOf("in-memory"));
        assertEquals(Map.of("commit", "bbb"), run.factsOf("scans"));
    }

    private static Run part(Map<String, String> facts, Measurement one) {
        Run.PeerFacts peer = new Run.PeerFacts(one.peer(), "1", "FORCED", "null", true, "none", List.of(), List.of());
        return new Run(facts, Map.of(one.peer(), peer), List.of(one));
    }

    @Test
    void nonFiniteResultIsNotWritten() {
        assertThrows(
                IOException.class, () -> run(measured(0, "stave", Double.NaN)).toJson());
        assertThrows(
                IOException.class,
                () -> run(measured(0, "stave", Double.POSITIVE_INFINITY)).toJson());
    }

    private static Run run(Measurement... measurements) {
        return new Run(Map.of(), Map.of(), List.of(measurements));
    }

    private static Measurement measured(int round, String peer, double rate) {
        return new Measurement(round, "get-1", peer, "PUT", 1_000, 100, Status.OK, "", 1, Map.of("opsPerSecond", rate));
    }
}
