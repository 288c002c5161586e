package io.stave.crash.cluster;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.crash.check.KeyHistory;
import io.stave.crash.check.KeyHistory.Kind;
import io.stave.crash.check.KeyHistory.Operation;
import io.stave.crash.check.LockHistory;
import io.stave.crash.check.RateLimitHistory;
import io.stave.crash.check.SlotVersions;
import io.stave.crash.cluster.PlainWrites.ExpectedState;
import io.stave.crash.support.KnownErrors;
import io.stave.crash.support.ServerConnection.Request;
import io.stave.crash.support.ServerConnection.Response;
import io.stave.server.service.Value;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/** Tests the client-side checkers other than key histories, with both valid and violating responses. */
class ClusterGuaranteesTest {

    private static final Response OK = new Response(200, null);

    private static void assertViolation(Executable responses) {
        AssertionError unused = assertThrows(AssertionError.class, responses);
    }

    private static Response text(String text) {
        return new Response(200, text.getBytes(ISO_8859_1));
    }

    private static Response error(String code) {
        return new Response(KnownErrors.status(code), null, List.of(), code, Map.of());
    }

    private static Response version(long version) {
        return new Response(200, null, List.of(), "", Map.of("etag", "\"" + version + "\""));
    }

    private static long seconds(double seconds) {
        return (long) (seconds * TimeUnit.SECONDS.toNanos(1));
    }

    @Test
    void checkerRejectsDecreasingOrReusedVersionsInASlot() {
        SlotVersions versions = new SlotVersions();
        versions.wrote("a", 1, 10, 0);
        versions.wrote("b", 2, 11, versions.highest());
        versions.wrote("b", 3, 13, 10);
        versions.wrote("a", 4, 12, 11); // the two were concurrent
        versions.read("a", 1, 10, 0);
        assertViolation(() -> versions.wrote("a", 5, 13, versions.highest()));
        assertViolation(() -> versions.read("a", 1, 10, versions.highest("a")));
        assertViolation(() -> versions.read("a", 6, 12, 0));
        assertViolation(() -> versions.read("a", 4, 20, 0));
    }

    @Test
    void checkerRejectsRateLimitPermitGrantedTwice() {
        RateLimitHistory allowance = new RateLimitHistory();
        long first = allowance.ask();
        allowance.checkResponse(2, allowance.ask()); // the two were concurrent
        allowance.checkResponse(1, first);
        long before = allowance.ask();
        assertViolation(() -> allowance.checkResponse(2, 0));
        assertViolation(() -> allowance.checkResponse(4, before));
        allowance.refused();
        assertViolation(() -> allowance.checkResponse(3, before));
        assertViolation(() -> allowance.checkResponse(0, allowance.ask()));
    }

    @Test
    void checkerRejectsOverlappingLockHolders() {
        LockHistory lock = new LockHistory();
        lock.taken("first", 0, seconds(1), seconds(3), 10);
        assertViolation(() -> lock.taken("second", seconds(2), seconds(2.5), seconds(4.5), 11));
        lock.taken("first", seconds(1.5), seconds(2), seconds(4), 12);
        assertViolation(() -> lock.taken("second", seconds(3), seconds(3.5), seconds(5.5), 13));
        lock.released("first", seconds(2.5));
        lock.taken("second", seconds(2.4), seconds(2.6), seconds(4.6), 14);
        lock.used("second", seconds(3), 14);
        assertViolation(() -> lock.used("first", seconds(3), 12));
        assertViolation(() -> lock.taken("third", seconds(5), seconds(5.1), seconds(7.1), 13));
    }

    /** Checks two grants of a two-second lock around a pause from second 1 to second 5. */
    private static void grantTwice(double firstAsked, double firstArrived, double secondAsked, double secondArrived) {
        PauseHistory pauses = new PauseHistory();
        pauses.add(seconds(1), seconds(1.01), seconds(5));
        LockHistory lock = new LockHistory();
        for (double[] grant : new double[][] {{firstAsked, firstArrived}, {secondAsked, secondArrived}}) {
            long asked = seconds(grant[0]);
            long arrived = seconds(grant[1]);
            lock.taken("client " + asked, asked, arrived, pauses.ttlStart(asked, arrived) + seconds(2), 0);
        }
    }

    @Test
    void checkerExcusesOnlyAGrantThatAPauseMayHaveHeldBack() {
        grantTwice(0.99, 5.01, 3, 5.1);
        assertViolation(() -> grantTwice(2, 5.01, 3, 5.1)); // both were decided after the pause
        assertViolation(() -> grantTwice(0.99, 3, 4, 4.1)); // the paused node was not involved
        assertViolation(() -> grantTwice(0.5, 0.6, 2, 2.1)); // the next leader expired the lock early
        assertViolation(() -> grantTwice(6, 9, 9.5, 9.6)); // slow, but not paused
    }

    @Test
    void checkerRejectsKeysThatExpireEarlyOrLate() {
        ExpiringKey key = new ExpiringKey("key", 0, seconds(1));
        assertViolation(() -> new ExpiringKey("early", 0, seconds(1)).seen(false, seconds(0.4), seconds(0.45)));
        for (int millis = 40; millis <= 1_240; millis += 50) {
            assertTrue(key.seen(true, seconds(millis / 1e3), seconds(millis / 1e3 + 0.01)));
        }
        assertViolation(() -> key.seen(true, seconds(1.3), seconds(1.31)));
        ExpiringKey other = new ExpiringKey("other", 0, seconds(1));
        assertTrue(other.seen(true, seconds(1.2), seconds(1.21)));
        assertTrue(other.seen(true, seconds(2), seconds(2.01)), "the shard may have had no leader meanwhile");
        assertTrue(other.seen(false, seconds(2.1), seconds(2.11)));
        assertViolation(() -> other.seen(true, seconds(2.12), seconds(2.13)));
    }

    @Test
    void responseToWriteAtLevelOneDeterminesExpectedKeyState() {
        assertEquals(ExpectedState.PRESENT, PlainWrites.expectedState(OK, false));
        assertEquals(ExpectedState.ABSENT, PlainWrites.expectedState(OK, true));
        assertEquals(ExpectedState.ABSENT, PlainWrites.expectedState(error("UNAVAILABLE"), false));
        assertEquals(ExpectedState.PRESENT, PlainWrites.expectedState(error("UNAVAILABLE"), true));
        assertEquals(ExpectedState.EVENTUALLY_PRESENT, PlainWrites.expectedState(new Response(202, null), false));
        assertEquals(ExpectedState.UNKNOWN, PlainWrites.expectedState(error(KnownErrors.UNKNOWN), true));
        assertTrue(ExpectedState.EVENTUALLY_PRESENT.holds(true)
                && ExpectedState.EVENTUALLY_ABSENT.holds(false)
                && ExpectedState.UNKNOWN.holds(false));
        assertFalse(ExpectedState.PRESENT.holds(false)
                || ExpectedState.ABSENT.holds(true)
                || ExpectedState.EVENTUALLY_ABSENT.holds(true));
        assertFalse(ExpectedState.PRESENT.mayWait() || ExpectedState.ABSENT.mayWait());
    }

    @Test
    void checkerAcceptsLostHandOffOnlyIfItsKeyIsListedAsRejected() {
        Map<String, ExpectedState> expected =
                Map.of("put", ExpectedState.EVENTUALLY_PRESENT, "delete", ExpectedState.EVENTUALLY_ABSENT);
        Set<String> unchanged = Set.of("delete");
        assertEquals(Map.of(), PlainWrites.wrong(expected, Set.of("put"), refused()));
        assertEquals(Map.of(), PlainWrites.wrong(expected, unchanged, refused("put", "delete")));
        assertEquals(expected, PlainWrites.wrong(expected, unchanged, refused("old", "older")));
        Map<String, ExpectedState> acknowledged = Map.of("put", ExpectedState.PRESENT);
        assertEquals(acknowledged, PlainWrites.wrong(acknowledged, Set.of(), refused("put")));
        Map<String, Boolean> overtaken = Map.of("late", true, "perhaps-applied", false);
        assertEquals(Set.of(), PlainWrites.unlisted(overtaken, refused("late")));
        assertEquals(Set.of("late"), PlainWrites.unlisted(overtaken, refused("old")));
    }

    private static Supplier<Predicate<String>> refused(String... keys) {
        return () -> Set.of(keys)::contains;
    }

    @Test
    void checkerRejectsUnorderedOrDuplicateKeysInListPages() {
        NavigableSet<String> found = new TreeSet<>();
        PlainWrites.addPage(text("[{\"key\":\"a\"},{\"key\":\"c\"}]"), found);
        PlainWrites.addPage(text("[{\"key\":\"d\"}]"), found);
        assertViolation(() -> PlainWrites.addPage(text("[{\"key\":\"d\"}]"), found));
        assertViolation(() -> PlainWrites.addPage(text("[{\"key\":\"b\"}]"), found));
        assertViolation(() -> PlainWrites.addPage(text("[{\"key\":\"f\"},{\"key\":\"e\"}]"), found));
    }

    @Test
    void replicaCountsAsVerifiedOnlyIfAnotherHasTheSameDigest() {
        assertEquals(Set.of(0, 1, 2), ReplicaComparison.equal(1, Map.of(0, "7 aa", 1, "7 aa", 2, "8 aa")));
        assertEquals(Set.of(0, 1), ReplicaComparison.equal(1, Map.of(0, "7 aa", 1, "7 aa", 2, "6 bb")));
        assertEquals(Set.of(), ReplicaComparison.equal(1, Map.of(0, "7 aa", 1, "8 bb", 2, "9 cc")));
        assertViolation(() -> ReplicaComparison.equal(1, Map.of(0, "7 aa", 1, "7 aa", 2, "7 bb")));
    }

    @Test
    void checkerRejectsBackupWithMissingWriteOrPartialTransaction() {
        assertEquals(List.of(), violationsOfBackup("1", "1"));
        assertEquals(List.of(), violationsOfBackup("2", "2"));
        assertFalse(violationsOfBackup("0", "0").isEmpty());
        assertFalse(violationsOfBackup("3", "3").isEmpty());
        assertViolation(() -> violationsOfBackup("1", "2"));
        Map<String, Value> backup = Map.of("old", value("1"));
        ClusterBackup.requireAll(Set.of("old"), backup::get);
        assertViolation(() -> ClusterBackup.requireAll(Set.of("old", "older"), backup::get));
    }

    @Test
    void checkerRejectsExpiredKeyInALaterListing() {
        ExpiringKey.requireGone(Set.of("gone"), Set.of("alive"));
        assertViolation(() -> ExpiringKey.requireGone(Set.of("gone"), Set.of("alive", "gone")));
    }

    /** A key pair is set to 1 before a backup, to 2 during it and to 3 after it. */
    private static List<String> violationsOfBackup(String first, String second) {
        KeyHistory history = new KeyHistory("pair");
        for (int value = 1; value <= 3; value++) {
            history.add(new Operation(Kind.WRITE, 0, value, 10L * value, 10L * value + 1, "client", false));
        }
        Map<String, Value> backup = Map.of("{pair}a", value(first), "{pair}b", value(second));
        ClusterBackup.addTo(List.of(history), backup::get, 15, 25);
        return history.violations();
    }

    private static Value value(String text) {
        return Value.of(text.getBytes(ISO_8859_1), null, 0, Value.NEVER, 0);
    }

    @Test
    void checkerRejectsDifferentResponseToARetriedRequest() {
        Request request = Request.http("PUT", "key", "value", "Idempotency-Key: 1");
        RepeatedRequests.check(request, version(5), version(5), false);
        RepeatedRequests.check(request, version(5), error("IDEMPOTENCY_KEY_REUSED"), true);
        assertViolation(() -> RepeatedRequests.check(request, version(5), version(6), false));
        assertViolation(() -> RepeatedRequests.check(request, version(5), new Response(412, null), false));
        assertViolation(() -> RepeatedRequests.check(request, version(5), version(5), true));
    }

    @Test
    void checkerRejectsPipelineExecutedOutOfOrder() {
        Response nothing = new Response(404, null);
        Pipeline.check(List.of(OK, text("1"), OK, text("2"), OK, nothing), "1", "2");
        Pipeline.check(List.of(OK, text("1"), error("UNAVAILABLE"), text("1"), OK, nothing), "1", "2");
        assertViolation(() -> Pipeline.check(List.of(OK, nothing, OK, text("2"), OK, nothing), "1", "2"));
        assertViolation(() -> Pipeline.check(List.of(OK, text("2"), OK, text("2"), OK, nothing), "1", "2"));
        assertViolation(() -> Pipeline.check(List.of(OK, text("1"), OK, text("2"), OK, text("2")), "1", "2"));
    }

    @Test
    void checkerRejectsLateResponsesUnlessTheNodeWasPaused() {
        ResponseTimeMonitor watch = new ResponseTimeMonitor(0, new InetSocketAddress(0));
        Request request = Request.http("GET", "key", "");
        Request atAll = Request.http("PUT", "key", "", "X-Consistency-Level: all");
        long start = System.nanoTime();
        for (int i = 0; i < 600; i++) {
            watch.probeSucceeded(start + seconds(i / 10.0));
        }
        watch.check(request, OK, start, start + seconds(20));
        watch.check(atAll, OK, start, start + seconds(40));
        watch.check(request, error("UNAVAILABLE"), start, start + seconds(10));
        assertViolation(() -> watch.check(request, OK, start, start + seconds(24)));
        assertViolation(() -> watch.check(request, null, start, start + seconds(24)));
        assertViolation(() -> watch.check(atAll, OK, start, start + seconds(44)));
        assertViolation(() -> watch.check(request, error("UNAVAILABLE"), start, start + seconds(14)));
        watch.probeSucceeded(start + seconds(90)); // it was paused for half a minute
        watch.check(request, OK, start + seconds(50), start + seconds(95));
        assertViolation(() -> watch.check(request, OK, start + seconds(20), start + seconds(91)));
    }

    @Test
    void writeResponsesMapToTheCorrectHistoryOperations() {
        Operation replace = new Operation(Kind.REPLACE, 1, 2, 10, KeyHistory.NEVER, "client", false);
        Operation change = new Operation(Kind.CHANGE, 0, 2, 10, KeyHistory.NEVER, "client", false);
        Operation write = new Operation(Kind.WRITE, 0, 2, 10, KeyHistory.NEVER, "client", false);
        assertEquals(20, KeyWriter.ended(replace, OK, 20).end());
        assertEquals(20, KeyWriter.ended(write, error(KnownErrors.UNKNOWN), 20).unknownSince());
        assertEquals(null, KeyWriter.ended(write, error(KnownErrors.CROSS_SLOT), 20));
        assertEquals(
                Kind.MISMATCH,
                KeyWriter.ended(replace, new Response(412, null), 20).kind());
        assertEquals(
                new Operation(Kind.READ, 0, KeyHistory.ABSENT, 10, 20, "client", false),
                KeyWriter.ended(change, new Response(404, null), 20));
        assertViolation(() -> KeyWriter.ended(write, new Response(412, null), 20));
    }

    /** The errors that the clients tolerate must be exactly those in the documentation's tables. */
    @Test
    void toleratedErrorCodesMatchTheDocumentation() throws IOException {
        String http = Files.readString(Path.of("docs/server/HTTP.md"));
        KnownErrors.HTTP.forEach((status, codes) -> codes.forEach(code -> assertTrue(
                http.lines().anyMatch(line -> line.startsWith("| " + status + " |") && line.contains("`" + code + "`")),
                status + " " + code)));
        String redis = Files.readString(Path.of("docs/server/REDIS.md"));
        KnownErrors.REDIS
                .keySet()
                .forEach(word -> assertTrue(
                        redis.lines().anyMatch(line -> line.startsWith("| `-") && line.contains("`" + word + "`")),
                        word));
        assertEquals(KnownErrors.UNKNOWN, KnownErrors.ofHttp(409, "409 {\"error\":\"OUTCOME_UNKNOWN\"}"));
        assertDoesNotThrow(() -> KnownErrors.ofRedis("-TRYAGAIN later"));
        assertViolation(() -> KnownErrors.ofHttp(500, "500 {\"error\":\"INTERNAL_ERROR\"}"));
        assertViolation(() -> KnownErrors.ofHttp(503, "503 {\"error\":\"CROSS_SLOT\"}"));
        assertViolation(() -> KnownErrors.ofRedis("-ERR internal error"));
    }
}
