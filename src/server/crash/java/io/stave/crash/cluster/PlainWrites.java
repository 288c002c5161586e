package io.stave.crash.cluster;

import io.stave.crash.check.KeyHistory;
import io.stave.crash.support.ServerConnection;
import io.stave.crash.support.ServerConnection.Request;
import io.stave.crash.support.ServerConnection.Response;
import java.io.IOException;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * A workload that writes distinct keys at consistency {@code one}. Every write that was acknowledged or handed off must
 * eventually be present. The client overwrites some handed-off keys through another node at {@code quorum}; those
 * hand-offs must lose, and must be listed.
 */
final class PlainWrites {

    /** The expected state of a key. */
    enum ExpectedState {
        PRESENT,
        ABSENT,
        /** Present once a leader has applied the hand-off. */
        EVENTUALLY_PRESENT,
        EVENTUALLY_ABSENT,
        /** The client got no response. */
        UNKNOWN;

        /** Whether the observed state matches, or the expected state is unknown. */
        boolean holds(boolean isThere) {
            return this == UNKNOWN || isThere == (this == PRESENT || this == EVENTUALLY_PRESENT);
        }

        boolean mayWait() {
            return this == EVENTUALLY_PRESENT || this == EVENTUALLY_ABSENT;
        }
    }

    /** Retries a request on other nodes until it gets a response. */
    interface OtherNodes {
        Response retryUntilResponse(Request request) throws IOException;
    }

    static final String ONE = "X-Consistency-Level: one";

    private static final String LATER = "later";

    /** Writes on two nodes are ordered if they are further apart than this, which exceeds the clock skew. */
    private static final long LATER_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** List pages start small and double, so that cursors are exercised even with few keys. */
    private static final int FIRST_PAGE = 8;

    private static final int MAX_PAGE_SIZE = 10_000;
    private static final int PAUSE_MILLIS = 250;

    private static final Pattern KEY = Pattern.compile("\"key\":\"([^\"]*)\"");
    private static final Pattern CURSOR = Pattern.compile("\"cursor\":\"([^\"]*)\"");
    private static final String PREFIX = "plain-";

    private final AtomicLong count = new AtomicLong();

    /** By key. Later writes have higher key numbers. */
    private final Map<String, ExpectedState> expectedStates = new ConcurrentHashMap<>();

    /** Keys that now hold {@link #LATER}, and whether the earlier write must be listed as rejected. */
    private final Map<String, Boolean> overtaken = new ConcurrentHashMap<>();

    private final AtomicLong handedOff = new AtomicLong();
    private final AtomicLong listed = new AtomicLong();

    /** The node that received the write of each key. */
    private final Map<String, Integer> acceptingNodes = new ConcurrentHashMap<>();

    /** How often each node has lost its disk. */
    private final AtomicLongArray losses = new AtomicLongArray(TestCluster.MAX_NODES);

    /** The last key at the last {@link #turn}. */
    private String checked = "";

    /** Writes or deletes a key on a node, and returns whether the node still accepts requests. */
    boolean write(ServerConnection web, int node, boolean deletes, OtherNodes elsewhere) throws IOException {
        String key = key(count.incrementAndGet());
        acceptingNodes.put(key, node);
        expectedStates.put(key, ExpectedState.UNKNOWN);
        if (deletes) {
            Response put = web.call(Request.http("PUT", key, "value"));
            if (put.status() != 200) {
                return !put.isRefused();
            }
        }
        long lossesBefore = losses.get(node);
        Response response = web.call(Request.http(deletes ? "DELETE" : "PUT", key, deletes ? "" : "value", ONE));
        ExpectedState expectedState = expectedState(response, deletes);
        synchronized (this) { // The disk may have been lost before this client read its response.
            expectedStates.put(
                    key,
                    expectedState.mayWait() && losses.get(node) != lossesBefore
                            ? ExpectedState.UNKNOWN
                            : expectedState);
        }
        if (response.isHandedOff()) {
            handedOff.incrementAndGet();
            Response found = web.call(Request.http("GET", key, "", ONE));
            if (found.isDone() && found.isNothing() != deletes) {
                throw new AssertionError("the node that accepted a write of " + key + " does not return it");
            }
            if (!deletes && handedOff.get() % 2 == 0) {
                overtake(key, node, elsewhere, lossesBefore);
            }
        }
        return !response.isRefused();
    }

    private void overtake(String key, int node, OtherNodes elsewhere, long lossesBefore) throws IOException {
        LockSupport.parkNanos(LATER_NANOS);
        // Only a key that is still absent proves that the earlier write has not arrived, possibly through a copy.
        boolean isFirst = handedOff.get() % 4 == 0
                && !elsewhere
                        .retryUntilResponse(Request.http("PUT", key, LATER, "If-None-Match: *"))
                        .isUnmet();
        if (isFirst) {
            listed.incrementAndGet();
        } else {
            Response unused = elsewhere.retryUntilResponse(Request.http("PUT", key, LATER));
        }
        synchronized (this) {
            overtaken.put(key, isFirst && losses.get(node) == lossesBefore); // or it may be lost with a disk
        }
    }

    static ExpectedState expectedState(Response response, boolean deletes) {
        if (response.isUnknown()) {
            return ExpectedState.UNKNOWN;
        } else if (response.isHandedOff()) {
            return deletes ? ExpectedState.EVENTUALLY_ABSENT : ExpectedState.EVENTUALLY_PRESENT;
        }
        return response.isDone() != deletes ? ExpectedState.PRESENT : ExpectedState.ABSENT;
    }

    /**
     * Lists the keys on a node, waiting for hand-offs to be delivered.
     *
     * @param refusals asks the nodes for which keys they list a superseded hand-off
     * @throws AssertionError if a key contradicts the response that its client got
     */
    void check(ServerConnection web, Supplier<Predicate<String>> refusals, long timeoutNanos)
            throws IOException, InterruptedException {
        Map<String, ExpectedState> expected = Map.copyOf(expectedStates);
        long deadline = System.nanoTime() + timeoutNanos;
        while (true) {
            Map<String, ExpectedState> wrong = wrong(expected, list(web, PREFIX), refusals);
            if (wrong.isEmpty()) {
                checkOvertaken(web, refusals, deadline);
                return;
            } else if (!wrong.values().stream().allMatch(ExpectedState::mayWait) || System.nanoTime() > deadline) {
                throw new AssertionError(KeyHistory.LOST + "writes at 'one' contradict their responses: " + wrong);
            }
            TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
        }
    }

    /** The writes that have not taken effect, except for hand-offs that are listed under their own key. */
    static Map<String, ExpectedState> wrong(
            Map<String, ExpectedState> expected, Set<String> found, Supplier<Predicate<String>> refusals) {
        Map<String, ExpectedState> wrong = new TreeMap<>(expected);
        wrong.keySet().removeIf(key -> expected.get(key).holds(found.contains(key)));
        if (!wrong.isEmpty()) { // A hand-off timestamped by a wrong clock may also be superseded.
            Predicate<String> isListed = refusals.get();
            wrong.keySet().removeIf(key -> expected.get(key).mayWait() && isListed.test(key));
        }
        return wrong;
    }

    /** The keys whose earlier write should be listed as rejected but is not. */
    static Set<String> unlisted(Map<String, Boolean> overtaken, Supplier<Predicate<String>> refusals) {
        Set<String> keys = new TreeSet<>(overtaken.keySet());
        keys.removeIf(key -> !overtaken.get(key));
        if (!keys.isEmpty()) {
            keys.removeIf(refusals.get());
        }
        return keys;
    }

    private void checkOvertaken(ServerConnection web, Supplier<Predicate<String>> refusals, long deadline)
            throws IOException, InterruptedException {
        Map<String, Boolean> expected = Map.copyOf(overtaken);
        for (Set<String> keys = unlisted(expected, refusals); !keys.isEmpty(); keys = unlisted(expected, refusals)) {
            if (System.nanoTime() > deadline) {
                throw new AssertionError(
                        KeyHistory.LOST + "superseded writes at 'one' are not listed as rejected: " + keys);
            }
            TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
        }
        for (String key : expected.keySet()) {
            Response found = web.call(Request.http("GET", key, ""));
            if (!found.isDone()) {
                throw new IOException("refused: " + web.refusal());
            } else if (!found.text().equals(LATER)) {
                throw new AssertionError(
                        KeyHistory.LOST + "a later write of " + key + " was overwritten by an earlier one");
            }
        }
    }

    /** Records that a node has lost its disk, including its hand-offs. */
    synchronized void loseHandedOff(int node) {
        losses.incrementAndGet(node);
        Predicate<String> isItsOwn = key -> acceptingNodes.getOrDefault(key, node) == node;
        expectedStates.replaceAll((key, expectedState) ->
                expectedState.mayWait() && isItsOwn.test(key) ? ExpectedState.UNKNOWN : expectedState);
        overtaken.replaceAll((key, isListed) -> isListed && !isItsOwn.test(key));
    }

    /** Keys whose value was acknowledged. */
    Set<String> there() {
        return expectedStates.keySet().stream()
                .filter(key -> expectedStates.get(key) == ExpectedState.PRESENT)
                .collect(Collectors.toSet());
    }

    /** Summarizes how many writes were handed off and how many of them were superseded. */
    @Override
    public String toString() {
        return handedOff + " writes at 'one' were handed off, and " + listed + " of them were superseded";
    }

    /** Forgets the keys written before the previous call, which have been checked since. */
    void turn() {
        String before = checked;
        checked = key(count.get());
        expectedStates.keySet().removeIf(key -> key.compareTo(before) <= 0);
        overtaken.keySet().removeIf(key -> key.compareTo(before) <= 0);
        acceptingNodes.keySet().removeIf(key -> key.compareTo(before) <= 0);
    }

    private static String key(long number) {
        return PREFIX + String.format("%09d", number);
    }

    /** Lists the keys with a prefix, page by page. */
    static Set<String> list(ServerConnection web, String prefix) throws IOException {
        NavigableSet<String> found = new TreeSet<>();
        String cursor = "";
        for (int limit = FIRST_PAGE; ; limit = Math.min(2 * limit, MAX_PAGE_SIZE)) {
            String path = "/api/v1/keys?limit=" + limit + "&prefix=" + prefix + cursor;
            Response page = web.call(new Request("GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n"));
            if (!page.isDone()) {
                throw new IOException("refused: " + web.refusal());
            }
            addPage(page, found);
            Matcher next = CURSOR.matcher(page.text());
            if (!next.find()) {
                return found;
            }
            cursor = "&cursor=" + next.group(1);
        }
    }

    /** Adds a page's keys, checking that they are sorted and unique across pages and shards. */
    static void addPage(Response page, NavigableSet<String> found) {
        Matcher keys = KEY.matcher(page.text());
        while (keys.find()) {
            String key = keys.group(1);
            if (found.ceiling(key) != null) {
                throw new AssertionError("a listing has " + key + " after " + found.last());
            }
            found.add(key);
        }
    }
}
