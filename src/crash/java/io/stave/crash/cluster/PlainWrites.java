package io.stave.crash.cluster;

import io.stave.crash.check.KeyHistory;
import io.stave.crash.support.ServerConnection;
import io.stave.crash.support.ServerConnection.Answer;
import io.stave.crash.support.ServerConnection.Request;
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

    /** What has to come of a key. */
    enum Fate {
        THERE,
        ABSENT,
        /** It is there when a leader has applied it. */
        SOON_THERE,
        SOON_ABSENT,
        /** Nobody was told. */
        UNKNOWN;

        /** Whether it is so already, or cannot be told. */
        boolean holds(boolean isThere) {
            return this == UNKNOWN || isThere == (this == THERE || this == SOON_THERE);
        }

        boolean mayWait() {
            return this == SOON_THERE || this == SOON_ABSENT;
        }
    }

    /** Sends a request to other nodes until it is answered. */
    interface OtherNodes {
        Answer insist(Request request) throws IOException;
    }

    static final String ONE = "X-Consistency-Level: one";

    private static final String LATER = "later";

    /** By more than this, writes at two nodes are one before the other: their clocks agree to less. */
    private static final long LATER_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** Pages of a list begin short and double, so that cursors are used however few keys there are. */
    private static final int FIRST_PAGE = 8;

    private static final int MAX_PAGE_SIZE = 10_000;
    private static final int PAUSE_MILLIS = 250;

    private static final Pattern KEY = Pattern.compile("\"key\":\"([^\"]*)\"");
    private static final Pattern CURSOR = Pattern.compile("\"cursor\":\"([^\"]*)\"");
    private static final String PREFIX = "plain-";

    private final AtomicLong count = new AtomicLong();

    /** By key; the last writes have the highest numbers. */
    private final Map<String, Fate> fates = new ConcurrentHashMap<>();

    /** Keys that have {@link #LATER} now, and whether the earlier write has to be listed as refused. */
    private final Map<String, Boolean> overtaken = new ConcurrentHashMap<>();

    private final AtomicLong handedOff = new AtomicLong();
    private final AtomicLong listed = new AtomicLong();

    /** The node that was asked, by key. */
    private final Map<String, Integer> takers = new ConcurrentHashMap<>();

    /** How often each node has lost its disk. */
    private final AtomicLongArray losses = new AtomicLongArray(TestCluster.MAX_NODES);

    /** The last key at the last {@link #turn}. */
    private String checked = "";

    /** Writes a key at a node, or deletes one; returns whether the node goes on taking requests. */
    boolean write(ServerConnection web, int node, boolean deletes, OtherNodes elsewhere) throws IOException {
        String key = key(count.incrementAndGet());
        takers.put(key, node);
        fates.put(key, Fate.UNKNOWN);
        if (deletes) {
            Answer put = web.call(Request.http("PUT", key, "value"));
            if (put.status() != 200) {
                return !put.isRefused();
            }
        }
        long lossesBefore = losses.get(node);
        Answer answer = web.call(Request.http(deletes ? "DELETE" : "PUT", key, deletes ? "" : "value", ONE));
        Fate fate = fate(answer, deletes);
        synchronized (this) { // The disk may have been lost before this client came to read its answer.
            fates.put(key, fate.mayWait() && losses.get(node) != lossesBefore ? Fate.UNKNOWN : fate);
        }
        if (answer.isHandedOff()) {
            handedOff.incrementAndGet();
            Answer found = web.call(Request.http("GET", key, "", ONE));
            if (found.isDone() && found.isNothing() != deletes) {
                throw new AssertionError("the node that has taken a write of " + key + " does not show it");
            }
            if (!deletes && handedOff.get() % 2 == 0) {
                overtake(key, node, elsewhere, lossesBefore);
            }
        }
        return !answer.isRefused();
    }

    private void overtake(String key, int node, OtherNodes elsewhere, long lossesBefore) throws IOException {
        LockSupport.parkNanos(LATER_NANOS);
        // Only a key that is still absent shows that the earlier write has not got through, by a copy of it perhaps.
        boolean isFirst = handedOff.get() % 4 == 0
                && !elsewhere
                        .insist(Request.http("PUT", key, LATER, "If-None-Match: *"))
                        .isUnmet();
        if (isFirst) {
            listed.incrementAndGet();
        } else {
            Answer unused = elsewhere.insist(Request.http("PUT", key, LATER));
        }
        synchronized (this) {
            overtaken.put(key, isFirst && losses.get(node) == lossesBefore); // else it may have gone with a disk
        }
    }

    static Fate fate(Answer answer, boolean deletes) {
        if (answer.isUnknown()) {
            return Fate.UNKNOWN;
        } else if (answer.isHandedOff()) {
            return deletes ? Fate.SOON_ABSENT : Fate.SOON_THERE;
        }
        return answer.isDone() != deletes ? Fate.THERE : Fate.ABSENT;
    }

    /**
     * Lists them at a node, and waits for those that were handed off.
     *
     * @param refusals asks the nodes for which keys they list a write that came too late
     * @throws AssertionError if one is not as its client was told
     */
    void check(ServerConnection web, Supplier<Predicate<String>> refusals, long patienceNanos)
            throws IOException, InterruptedException {
        Map<String, Fate> expected = Map.copyOf(fates);
        long deadline = System.nanoTime() + patienceNanos;
        while (true) {
            Map<String, Fate> wrong = wrong(expected, list(web, PREFIX), refusals);
            if (wrong.isEmpty()) {
                checkOvertaken(web, refusals, deadline);
                return;
            } else if (!wrong.values().stream().allMatch(Fate::mayWait) || System.nanoTime() > deadline) {
                throw new AssertionError(KeyHistory.LOST + "writes at 'one' are not as was said: " + wrong);
            }
            TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
        }
    }

    /** The writes that have not had their effect, except for hand-offs that are listed under their own key. */
    static Map<String, Fate> wrong(Map<String, Fate> told, Set<String> found, Supplier<Predicate<String>> refusals) {
        Map<String, Fate> wrong = new TreeMap<>(told);
        wrong.keySet().removeIf(key -> told.get(key).holds(found.contains(key)));
        if (!wrong.isEmpty()) { // One that was taken by a wrong clock may come too late as well.
            Predicate<String> isListed = refusals.get();
            wrong.keySet().removeIf(key -> told.get(key).mayWait() && isListed.test(key));
        }
        return wrong;
    }

    /** The keys whose earlier write has to be listed as refused, and is not. */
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
                throw new AssertionError(KeyHistory.LOST + "writes at 'one' came too late and are not listed: " + keys);
            }
            TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
        }
        for (String key : expected.keySet()) {
            Answer found = web.call(Request.http("GET", key, ""));
            if (!found.isDone()) {
                throw new IOException("refused: " + web.refusal());
            } else if (!found.text().equals(LATER)) {
                throw new AssertionError(KeyHistory.LOST + "a later write of " + key + " has given way to an earlier");
            }
        }
    }

    /** A node loses its disk, and with it what it has taken alone. */
    synchronized void loseHandedOff(int node) {
        losses.incrementAndGet(node);
        Predicate<String> isItsOwn = key -> takers.getOrDefault(key, node) == node;
        fates.replaceAll((key, fate) -> fate.mayWait() && isItsOwn.test(key) ? Fate.UNKNOWN : fate);
        overtaken.replaceAll((key, isListed) -> isListed && !isItsOwn.test(key));
    }

    /** Keys whose value was acknowledged. */
    Set<String> there() {
        return fates.keySet().stream()
                .filter(key -> fates.get(key) == Fate.THERE)
                .collect(Collectors.toSet());
    }

    /** For the reader: how many writes were handed off, and how many of them had to give way. */
    @Override
    public String toString() {
        return handedOff + " writes at 'one' were handed off, and " + listed + " of them came too late";
    }

    /** Forgets those from before the last call, which were checked since. */
    void turn() {
        String before = checked;
        checked = key(count.get());
        fates.keySet().removeIf(key -> key.compareTo(before) <= 0);
        overtaken.keySet().removeIf(key -> key.compareTo(before) <= 0);
        takers.keySet().removeIf(key -> key.compareTo(before) <= 0);
    }

    private static String key(long number) {
        return PREFIX + String.format("%09d", number);
    }

    /** The keys that begin with something, page by page. */
    static Set<String> list(ServerConnection web, String prefix) throws IOException {
        NavigableSet<String> found = new TreeSet<>();
        String cursor = "";
        for (int limit = FIRST_PAGE; ; limit = Math.min(2 * limit, MAX_PAGE_SIZE)) {
            String path = "/api/v1/keys?limit=" + limit + "&prefix=" + prefix + cursor;
            Answer page = web.call(new Request("GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n"));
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

    /** Adds the keys of a page to those of the earlier pages: they come in order and once, whatever their shards. */
    static void addPage(Answer page, NavigableSet<String> found) {
        Matcher keys = KEY.matcher(page.text());
        while (keys.find()) {
            String key = keys.group(1);
            if (found.ceiling(key) != null) {
                throw new AssertionError("a list has " + key + " behind " + found.last());
            }
            found.add(key);
        }
    }
}
