package io.stave.crash.cluster;

import io.stave.crash.check.LockHistory;
import io.stave.crash.support.ServerConnection;
import io.stave.crash.support.ServerConnection.Request;
import io.stave.crash.support.ServerConnection.Response;
import java.io.IOException;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A workload that acquires a lock as the cluster documentation describes, works under it, and extends it, releases it
 * or lets it expire.
 */
final class LockWorkload implements ClientWorkload {

    /** One call in {@code TAKEN} tries to acquire the lock; one in {@code USED} uses it. */
    private static final int TAKEN = 40;

    private static final int USED = 10;

    private static final int TTL_SECONDS = 2;
    private static final long TTL_NANOS = TimeUnit.SECONDS.toNanos(TTL_SECONDS);

    /** Releases a lock as Redis libraries do. Returns nil if another client holds it. */
    private static final String RELEASE =
            "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end";

    /** The lock that this client holds. The version is 0 if it was acquired over the Redis protocol. */
    private record Held(String by, long version, long until) {}

    private final String key;
    private final LockHistory history;
    private final String name;
    private final boolean scripts;
    private final LongUnaryOperator ttlStart;
    private int count;
    private @Nullable Held held;

    /**
     * Creates the workload.
     *
     * @param key the lock's key, including a hash tag
     * @param name the client's name
     * @param scripts whether the nodes support scripts
     * @param ttlStart maps the time of a write request to the start of its TTL
     */
    LockWorkload(String key, LockHistory history, String name, boolean scripts, LongUnaryOperator ttlStart) {
        this.ttlStart = ttlStart;
        this.scripts = scripts;
        this.key = key;
        this.history = history;
        this.name = name;
    }

    @Override
    public boolean run(Connections at, SplittableRandom random) throws IOException {
        Held now = held;
        if (now != null && System.nanoTime() > now.until) {
            held = null;
        } else if (now == null) {
            return random.nextInt(TAKEN) > 0 || take(at, random.nextBoolean());
        } else if (random.nextInt(USED) == 0) {
            held = null; // unless it is extended
            return switch (now.version == 0 ? 0 : random.nextInt(4)) {
                case 0, 1 -> release(at, now);
                case 2 -> extend(at.web(), now);
                default -> write(at.web(), now);
            };
        }
        return true;
    }

    private boolean take(Connections at, boolean overHttp) throws IOException {
        String by = name + " for the " + ++count + ". time, at " + at.node();
        long start = System.nanoTime();
        Response response = overHttp
                ? at.web().call(put(by, "If-None-Match: *"))
                : at.redis().call("SET " + key + " " + token(by) + " NX PX " + TTL_SECONDS * 1_000);
        if (response.status() == 200) {
            hold(by, response.version(), start);
        }
        return !response.isRefused();
    }

    private static String token(String by) {
        return by.replace(' ', '-');
    }

    private Request put(String by, String condition) {
        return Request.http("PUT", key + "?ttl=" + TTL_SECONDS, token(by), condition);
    }

    private void hold(String by, long version, long asked) {
        long until = ttlStart.applyAsLong(asked) + TTL_NANOS;
        held = new Held(by, version, until);
        history.taken(by, asked, System.nanoTime(), until, version);
    }

    private boolean extend(ServerConnection web, Held now) throws IOException {
        long start = System.nanoTime();
        Response response = web.call(put(now.by, "If-Match: \"" + now.version + "\""));
        requireHeld(response, now);
        if (response.status() == 200) {
            hold(now.by, response.version(), start);
        }
        return !response.isRefused();
    }

    /** Performs a write that is conditional on still holding the lock. */
    private boolean write(ServerConnection web, Held now) throws IOException {
        long start = System.nanoTime();
        Response response = web.call(Request.batch("{\"op\":\"check\",\"key\":\"" + key + "\",\"if\":" + now.version
                + "},{\"op\":\"put\",\"key\":\"" + key + "work\",\"value\":\"" + now.by + "\"}"));
        requireHeld(response, now);
        if (response.status() == 200) {
            history.used(now.by, start, now.version);
            held = now;
        }
        return !response.isRefused();
    }

    private boolean release(Connections at, Held now) throws IOException {
        history.released(now.by, System.nanoTime());
        if (now.version != 0) {
            Response response = at.web().call(Request.http("DELETE", key, "", "If-Match: \"" + now.version + "\""));
            requireHeld(response, now);
            return !response.isRefused();
        }
        if (scripts && count % 2 == 0) {
            Response response = at.redis().call("EVAL \"" + RELEASE + "\" 1 " + key + " " + token(now.by));
            requireHeld(response, now);
            return !response.isRefused();
        }
        Response watched = at.redis().call("WATCH " + key);
        Response found = at.redis().call("GET " + key);
        if (watched.isRefused() || found.isRefused()) {
            return false;
        }
        if (!found.text().equals(token(now.by))) {
            requireHeld(new Response(404, null), now);
            return !at.redis().call("UNWATCH").isRefused();
        }
        Response response = at.redis().transaction(new Request("DEL " + key + "\r\n"));
        requireHeld(response, now);
        return !response.isRefused();
    }

    private void requireHeld(Response response, Held now) {
        long left = now.until - System.nanoTime();
        if ((response.isUnmet() || response.isNothing()) && left > LockHistory.NOTICED_NANOS) {
            throw new AssertionError(now.by + " lost " + key + " at least " + left / 1_000_000 + " ms too early");
        }
    }
}
