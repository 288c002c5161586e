package io.stave.crash.cluster;

import io.stave.crash.check.KeyHistory;
import io.stave.crash.support.ServerConnection;
import io.stave.crash.support.ServerConnection.Request;
import io.stave.crash.support.ServerConnection.Response;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A workload that puts and deletes its own keys in one slot and follows their changes through whichever node its client
 * uses. No change may be missed, and the changes of each key must arrive in order.
 */
final class ChangesWorkload implements ClientWorkload {

    /** One call in this many does work. */
    private static final int USED = 20;

    private static final int KEYS = 5;

    private static final Pattern CHANGE = Pattern.compile("\"key\":\"([^\"]*)\",\"version\":(\\d+)");
    private static final Pattern CURSOR = Pattern.compile("\"cursor\":\"([^\"]*)\"");

    /**
     * An acknowledged write.
     *
     * @param least its version, or a lower bound for a delete
     * @param by a version of the slot by which it had been applied
     */
    private record Written(long least, long by) {}

    private final String prefix;
    private final BooleanSupplier mayBeLost;

    /** The last write of each key. */
    private final Map<String, Written> written = new HashMap<>();

    /** The version of each key's last delivered change. */
    private final Map<String, Long> shown = new HashMap<>();

    private String cursor = "";
    private long latestWritten;
    private long latestShown;

    /**
     * Creates the workload.
     *
     * @param prefix the key prefix, including a hash tag
     * @param mayBeLost whether the server may now reject a cursor
     */
    ChangesWorkload(String prefix, BooleanSupplier mayBeLost) {
        this.mayBeLost = mayBeLost;
        this.prefix = prefix;
    }

    @Override
    public boolean run(Connections at, SplittableRandom random) throws IOException {
        if (random.nextInt(USED) > 0) {
            return true;
        }
        return cursor.isEmpty() || random.nextInt(3) == 0
                ? follow(at.web())
                : write(at.web(), prefix + random.nextInt(KEYS), random.nextInt(4) == 0);
    }

    private boolean write(ServerConnection web, String key, boolean deletes) throws IOException {
        Response response = web.call(Request.http(deletes ? "DELETE" : "PUT", key, deletes ? "" : "value"));
        if (response.status() == 200 && deletes) {
            written.put(key, new Written(latestWritten + 1, Long.MAX_VALUE));
        } else if (response.status() == 200) {
            latestWritten = response.version();
            written.replaceAll((other, earlier) -> earlier.by < latestWritten
                    ? earlier
                    : new Written(earlier.least, latestWritten)); // a delete, which preceded this write
            written.put(key, new Written(latestWritten, latestWritten));
        }
        return !response.isRefused();
    }

    private boolean follow(ServerConnection web) throws IOException {
        Response page = web.call(new Request("GET /api/v1/changes?limit=3&prefix="
                + prefix.replace("{", "%7B").replace("}", "%7D")
                + (cursor.isEmpty() ? "" : "&after=" + cursor) + " HTTP/1.1\r\nHost: localhost\r\n\r\n"));
        if (page.status() == 410 && mayBeLost.getAsBoolean()) {
            cursor = "";
            written.clear();
            return true;
        } else if (page.status() == 410) {
            throw new AssertionError("a cursor that is only minutes old was rejected");
        } else if (page.status() != 200) {
            return true;
        }
        Matcher change = CHANGE.matcher(page.text());
        while (change.find()) {
            long version = Long.parseLong(change.group(2));
            Long before = shown.put(change.group(1), version);
            if (before != null && before > version) {
                throw new AssertionError("a change of " + change.group(1) + " at version " + version
                        + " was delivered after the one at version " + before);
            }
            latestShown = Math.max(latestShown, version);
        }
        Matcher next = CURSOR.matcher(page.text());
        if (!next.find()) {
            throw new AssertionError("no cursor in " + page.text());
        }
        cursor = next.group(1);
        if (page.text().contains("\"more\":false")) {
            written.forEach(this::requireShown);
        }
        return true;
    }

    /** A slot's versions are delivered in order, so all those before the latest must have been seen. */
    private void requireShown(String key, Written write) {
        if (write.by <= latestShown && shown.getOrDefault(key, 0L) < write.least) {
            throw new AssertionError(KeyHistory.LOST + "a change of " + key + " at or after version " + write.least
                    + " was not delivered, although one at version " + latestShown + " was");
        }
    }
}
