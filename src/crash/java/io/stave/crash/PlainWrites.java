package io.stave.crash;

import io.stave.crash.ServerConnection.Answer;
import io.stave.crash.ServerConnection.Request;
import java.io.IOException;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Writes at {@code one}, each of a key of its own: what was acknowledged or handed off has to be there in the end. To
 * some that were handed off the same client writes again at another node, at {@code quorum}: they have to give way, and
 * to be listed.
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
    interface Elsewhere {
        Answer insist(Request request) throws IOException;
    }

    static final String ONE = "X-Consistency-Level: one";

    private static final String LATER = "later";

    /** By more than this, writes at two nodes are one before the other: their clocks agree to less. */
    private static final long LATER_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final Pattern WAITING = Pattern.compile("\"hand_offs\":(\\d+)");
    private static final Pattern REFUSED = Pattern.compile("\"refused_hand_offs\":(\\d+)");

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

    /** How often a node has lost its disk. */
    private volatile long losses;

    /** The last key at the last {@link #turn}. */
    private String checked = "";

    /** Writes a key at a node, or deletes one; returns whether the node goes on taking requests. */
    boolean write(ServerConnection web, boolean deletes, Elsewhere elsewhere) throws IOException {
        String key = key(count.incrementAndGet());
        fates.put(key, Fate.UNKNOWN);
        if (deletes) {
            Answer put = web.call(Request.http("PUT", key, "value"));
            if (put.status() != 200) {
                return !put.isRefused();
            }
        }
        long lossesBefore = losses;
        Answer answer = web.call(Request.http(deletes ? "DELETE" : "PUT", key, deletes ? "" : "value", ONE));
        fates.put(key, fate(answer, deletes));
        if (answer.isHandedOff()) {
            handedOff.incrementAndGet();
            Answer found = web.call(Request.http("GET", key, "", ONE));
            if (found.isDone() && found.isNothing() != deletes) {
                throw new AssertionError("the node that has taken a write of " + key + " does not show it");
            }
            if (!deletes && handedOff.get() % 2 == 0) {
                overtake(key, elsewhere, lossesBefore);
            }
        }
        return !answer.isRefused();
    }

    private void overtake(String key, Elsewhere elsewhere, long lossesBefore) throws IOException {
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
            overtaken.put(key, isFirst && losses == lossesBefore); // else it may have gone with a disk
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
     * @throws AssertionError if one is not as its client was told
     */
    void check(ServerConnection web, long patienceNanos) throws IOException, InterruptedException {
        Map<String, Fate> expected = Map.copyOf(fates);
        long deadline = System.nanoTime() + patienceNanos;
        while (true) {
            Map<String, Fate> wrong = new ConcurrentHashMap<>(expected);
            Set<String> found = list(web);
            wrong.entrySet().removeIf(write -> write.getValue().holds(found.contains(write.getKey())));
            boolean waits = wrong.values().stream().allMatch(Fate::mayWait);
            // One that was taken by a wrong clock may come too late as well.
            if (wrong.isEmpty() || waits && areListed(status(web), wrong.size() + refused())) {
                checkOvertaken(web, deadline);
                return;
            } else if (!waits || System.nanoTime() > deadline) {
                throw new AssertionError(KeyHistory.LOST + "writes at 'one' are not as was said: " + wrong);
            }
            TimeUnit.MILLISECONDS.sleep(100);
        }
    }

    private void checkOvertaken(ServerConnection web, long deadline) throws IOException, InterruptedException {
        Map<String, Boolean> expected = Map.copyOf(overtaken);
        long refused = refused();
        while (!areListed(status(web), refused)) {
            if (System.nanoTime() > deadline) {
                throw new AssertionError(KeyHistory.LOST + "not all of " + refused
                        + " writes at 'one' that came too late are listed: " + expected);
            }
            TimeUnit.MILLISECONDS.sleep(100);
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

    /** How many of those are to be listed. */
    private long refused() {
        return overtaken.values().stream().filter(isListed -> isListed).count();
    }

    private static Answer status(ServerConnection web) throws IOException {
        return web.call(new Request("GET /api/v1/status HTTP/1.1\r\nHost: localhost\r\n\r\n"));
    }

    /** A node loses its disk, and with it what it has taken alone. */
    synchronized void loseHandedOff() {
        losses++;
        fates.replaceAll((key, fate) -> fate.mayWait() ? Fate.UNKNOWN : fate);
        overtaken.clear();
    }

    /** Whether no node has writes that wait, and so many are listed as refused. */
    static boolean areListed(Answer status, long refused) {
        return refused == 0
                || sum(WAITING.matcher(status.text())) == 0 && sum(REFUSED.matcher(status.text())) >= refused;
    }

    private static long sum(Matcher numbers) {
        return numbers.results()
                .mapToLong(number -> Long.parseLong(number.group(1)))
                .sum();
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
    }

    private static String key(long number) {
        return PREFIX + String.format("%09d", number);
    }

    private static Set<String> list(ServerConnection web) throws IOException {
        Set<String> found = new HashSet<>();
        String cursor = "";
        while (true) {
            Answer page = web.call(new Request(
                    "GET /api/v1/keys?limit=10000&prefix=" + PREFIX + cursor + " HTTP/1.1\r\nHost: localhost\r\n\r\n"));
            if (!page.isDone()) {
                throw new IOException("refused: " + web.refusal());
            }
            Matcher key = KEY.matcher(page.text());
            while (key.find()) {
                found.add(key.group(1));
            }
            Matcher next = CURSOR.matcher(page.text());
            if (!next.find()) {
                return found;
            }
            cursor = "&cursor=" + next.group(1);
        }
    }
}
