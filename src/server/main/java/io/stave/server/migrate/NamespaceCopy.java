package io.stave.server.migrate;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.server.migrate.SourceServer.Entry;
import io.stave.server.migrate.SourceServer.Page;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Item;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.Value;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Replicates one namespace for {@code stave follow}: it lists all keys, then applies the changes made since. Its
 * position is a record in the copy, written atomically with the data it covers, so it resumes after a crash. Not
 * thread-safe, except for the statistics.
 */
final class NamespaceCopy {

    /** Pending data beyond this size is written with its position, even in the middle of a source batch. */
    private static final long MAX_PENDING_BYTES = 16L << 20;

    /** The same once fetching it has taken this long, so that a copy that never catches up still makes progress. */
    private static final long MAX_PENDING_MILLIS = 10_000;

    /** Memory cost of an entry, excluding key and value. */
    private static final int OVERHEAD = 200;

    /** How often the position is saved while nothing changes. */
    private static final int IDLE_SAVE_INTERVAL_MILLIS = 60_000;

    private static final int PAGE_KEYS = 1_000;
    private static final int MAX_PAGE_CHANGES = 10_000;

    /** The poll interval while copied values are ahead of the change feed. */
    private static final int SHORT_WAIT_MILLIS = 100;

    /**
     * Tuning parameters.
     *
     * @param page the maximum number of keys per request
     * @param batchTimeoutMillis how long to wait for the rest of a source batch, which may never complete while a
     *     cluster key is written continuously, and for the change feed to catch up with the listing
     * @param pendingMillis see {@link #MAX_PENDING_MILLIS}
     */
    record Tuning(int page, long batchTimeoutMillis, long pendingMillis) {
        Tuning(int page, long batchTimeoutMillis) {
            this(page, batchTimeoutMillis, MAX_PENDING_MILLIS);
        }
    }

    static final Tuning DEFAULT_TUNING = new Tuning(MAX_PAGE_CHANGES, 1_000);

    /**
     * The position of the copy.
     *
     * @param complete when it last matched the source, in epoch milliseconds; 0 for never
     * @param changes the change cursor
     * @param page the listing cursor; null once the listing has ended
     * @param last the last listed key that was copied, or null
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record CopyPosition(
            long complete, String changes, @Nullable String page, byte @Nullable [] last) {

        byte[] encode() {
            String text = complete + " " + changes;
            if (page != null) {
                text += " " + page;
            }
            if (page != null && last != null) {
                text += " " + Base64.getUrlEncoder().encodeToString(last);
            }
            return text.getBytes(StandardCharsets.US_ASCII);
        }

        static CopyPosition decode(byte[] record) {
            String[] parts = new String(record, StandardCharsets.US_ASCII).split(" ", -1);
            return new CopyPosition(
                    Long.parseLong(parts[0]),
                    parts[1],
                    parts.length > 2 ? parts[2] : null,
                    parts.length > 3 ? Base64.getUrlDecoder().decode(parts[3]) : null);
        }
    }

    private final SourceServer source;
    private final SourceCheck check;
    private final KeyValueService copy;
    private final Namespace namespace;
    private final Tuning tuning;
    private final PageSize pageSize;
    private final NamespacedKey record;

    /** The stored position; null before the first page and when the listing must restart. */
    private @Nullable CopyPosition place;

    /** The change cursor, including pending changes. */
    private String cursor = "";

    private final Map<NamespacedKey, Command> gathered = new LinkedHashMap<>();
    private long gatheredBytes;
    private long gatheredMillis;

    /**
     * Keys whose copied value is newer than the change feed, with that version. Until the matching change arrives, part
     * of its batch may be missing. No change arrives for a key that has expired.
     */
    private final Map<NamespacedKey, Long> ahead = new HashMap<>();

    private long aheadSince;

    /** Versions of large values already copied, in case their page must be fetched again. */
    private final Map<NamespacedKey, Long> uploaded = new HashMap<>();

    /** Time of the last write, in epoch milliseconds. */
    private long written;

    /** Whether the last response came from a node that may lack acknowledged changes. */
    private boolean lagging;

    /** Whether the user has requested a new copy, whatever the source holds, and it has not started yet. */
    private boolean forced;

    private volatile long complete;
    private volatile boolean isComplete;
    private final AtomicLong copied = new AtomicLong();

    NamespaceCopy(SourceServer source, SourceCheck check, KeyValueService copy, Namespace namespace, Tuning manner) {
        this.source = source;
        this.check = check;
        this.copy = copy;
        this.namespace = namespace;
        this.tuning = manner;
        this.pageSize = new PageSize(manner.page);
        this.record = recordOf(namespace);
        Value found = join(copy.get(record, Consistency.QUORUM));
        if (found != null) {
            CopyPosition known = CopyPosition.decode(found.bytes());
            place = known;
            cursor = known.changes;
            complete = known.complete;
        }
    }

    /** Requires the source to continue the stored history. Call before the first step of any namespace. */
    void resume() {
        if (place != null) {
            check.remember(cursor);
        }
    }

    /** Lists all keys again, from whichever source responds. Call instead of {@link #resume}. */
    void recopy() {
        place = null;
        complete = 0;
        forced = true;
    }

    /** {@return when the copy last matched the source, in epoch milliseconds, or 0 for never} */
    long complete() {
        return complete;
    }

    /** {@return whether the copy has caught up since it was opened} */
    boolean isComplete() {
        return isComplete;
    }

    /** {@return how many keys were put or deleted} */
    long copied() {
        return copied.get();
    }

    /**
     * Fetches one page from the source and applies it.
     *
     * @param waitMillis the long-poll timeout
     * @throws IOException if the source does not respond; the next call resumes
     * @throws ServiceException if the copy cannot be written now; the next call resumes
     * @throws CommandException if the source is not the one that the copy was made from
     */
    void step(long waitMillis) throws IOException {
        CopyPosition from = place;
        if (from == null || from.page != null) {
            list(from);
        } else {
            // Without a wait, the source responds immediately with everything it has.
            boolean isLate = System.currentTimeMillis() - aheadSince >= tuning.batchTimeoutMillis;
            long limit = ahead.isEmpty() ? isComplete ? waitMillis : 0 : isLate ? 0 : SHORT_WAIT_MILLIS;
            limit = lagging ? Math.max(limit, SHORT_WAIT_MILLIS) : limit;
            follow(from, Math.min(waitMillis, limit));
        }
    }

    private void list(@Nullable CopyPosition from) throws IOException {
        Page page = source.list(namespace, from == null ? null : from.page, Math.min(PAGE_KEYS, tuning.page));
        int few = keysWithinLimit(page.entries());
        if (few < page.entries().size()) {
            page = source.list(namespace, from == null ? null : from.page, few);
        }
        String changes = from == null ? String.valueOf(page.changes()) : from.changes;
        byte[] last = from == null ? null : from.last;
        check.verify(namespace); // a page does not identify its server
        if (from == null && page.entries().isEmpty() && !forced) {
            requireSource();
        }
        check.remember(changes);
        Set<NamespacedKey> there = new HashSet<>();
        for (Entry entry : page.entries()) {
            NamespacedKey key = NamespacedKey.of(namespace, entry.key());
            there.add(key);
            long unused = take(key, entry);
            last = entry.key();
        }
        if (page.cursor() == null || !there.isEmpty()) {
            deleteMissing(from == null ? null : from.last, page.cursor() == null ? null : last, there);
        }
        write(new CopyPosition(complete, changes, page.cursor(), page.cursor() == null ? null : last));
        cursor = changes;
        forced = false;
        if (page.cursor() == null) { // the listing may include part of a batch whose changes arrive shortly after
            ahead.put(record, Long.MAX_VALUE);
            aheadSince = System.currentTimeMillis();
        }
    }

    /** {@return how many keys to copy before saving the position, so that few large values are ever fetched twice} */
    private static int keysWithinLimit(List<Entry> entries) {
        long bytes = 0;
        int count = 0;
        while (count < entries.size() && bytes <= MAX_PENDING_BYTES) {
            bytes += Math.max(0, entries.get(count++).length());
        }
        return count;
    }

    private boolean isEmpty() {
        return join(copy.list(namespace, new byte[0], null, 1, false, Consistency.QUORUM))
                .items()
                .isEmpty();
    }

    /** A server that has lost all its keys must not empty the copy too. */
    private void requireSource() throws IOException {
        if (!isEmpty() && source.namespaces().isEmpty()) {
            throw new CommandException(ExitCode.FAILED, "the server has no keys at all" + SourceCheck.OVERRIDE);
        }
    }

    /** Deletes the keys in a range that the copy has but the source lacks. A null bound is open. */
    private void deleteMissing(byte @Nullable [] after, byte @Nullable [] until, Set<NamespacedKey> there) {
        byte[] from = after;
        do {
            KeyValueService.Page own =
                    join(copy.list(namespace, new byte[0], from, PAGE_KEYS, false, Consistency.QUORUM));
            for (Item item : own.items()) {
                NamespacedKey key = NamespacedKey.of(namespace, item.key());
                if (until != null && Arrays.compareUnsigned(item.key(), until) > 0) {
                    return;
                }
                if (!there.contains(key)) {
                    gather(key, new Delete(key));
                }
                if (gatheredBytes > MAX_PENDING_BYTES) {
                    write(null);
                }
            }
            from = own.next();
        } while (from != null);
    }

    private @Nullable Page fetchChanges(long waitMillis) throws IOException {
        long started = System.nanoTime();
        try {
            Page page = source.changes(namespace, cursor, pageSize.keys(), waitMillis);
            long millis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - started);
            return page != null && pageSize.received(page.entries(), millis)
                    ? source.changes(namespace, cursor, pageSize.keys(), 0)
                    : page;
        } catch (IOException e) {
            pageSize.failed();
            throw e;
        }
    }

    private void follow(CopyPosition from, long waitMillis) throws IOException {
        long asked = System.currentTimeMillis();
        Page page = fetchChanges(waitMillis);
        if (page == null) {
            if (!isEmpty()) {
                check.verify(namespace, cursor);
            }
            place = null; // changes were lost, so list all keys again
            isComplete = false;
            forget();
            ahead.clear();
            return;
        }
        for (Entry change : page.entries()) {
            NamespacedKey key = NamespacedKey.of(namespace, change.key());
            Long newer = ahead.get(key);
            if (newer != null && newer <= change.version()) {
                ahead.remove(key);
            }
            long version = change.version();
            if (change.deleted()) {
                gather(key, new Delete(key));
            } else {
                version = take(key, change);
            }
            if (version > change.version()) {
                aheadSince = ahead.isEmpty() ? System.currentTimeMillis() : aheadSince;
                ahead.merge(key, version, Math::max);
            }
        }
        cursor = String.valueOf(page.cursor());
        check.remember(cursor);
        lagging = page.lagging();
        long now = System.currentTimeMillis();
        gatheredMillis += gatheredBytes > 0 ? Math.max(0, now - asked) : 0;
        boolean isWhole = !page.more() && ahead.isEmpty();
        boolean isLate = !page.more() && !ahead.isEmpty() && asked - aheadSince >= tuning.batchTimeoutMillis;
        // An empty response shows that nothing changed until the wait ended.
        long reached = page.entries().isEmpty() ? Math.min(now, asked + waitMillis) : asked;
        if (lagging && (isWhole || isLate)) {
            // Keep the changes from the shards that responded, but do not advance the copy's freshness.
            if (gatheredBytes > 0) {
                write(new CopyPosition(complete, cursor, null, null));
            }
            ahead.clear();
        } else if (isWhole || isLate) {
            if (gatheredBytes > 0 || from.complete == 0 || now - written >= IDLE_SAVE_INTERVAL_MILLIS) {
                write(new CopyPosition(reached, cursor, null, null));
            }
            ahead.clear();
            complete = reached;
            isComplete = true;
        } else if (gatheredBytes > MAX_PENDING_BYTES || gatheredMillis >= tuning.pendingMillis) {
            write(new CopyPosition(complete, cursor, null, null));
        }
    }

    /**
     * Copies a value, fetching it if the entry does not include it.
     *
     * @return its version, or the change's version plus one if the key has since been deleted or overwritten
     */
    private long take(NamespacedKey key, Entry entry) throws IOException {
        Entry found = entry;
        if (entry.length() > Value.CHUNK_LENGTH) {
            if (upload(key, entry)) {
                return entry.valueVersion();
            }
            found = null;
        } else if (entry.length() >= 0) {
            found = source.get(namespace, entry.key());
        }
        if (found == null || found.bytes() == null) {
            if (entry.expiry() != Value.NEVER) { // expiry produces no change event
                gather(key, new Delete(key));
            }
            boolean isExpired = entry.expiry() != Value.NEVER && entry.expiry() <= System.currentTimeMillis();
            return isExpired ? entry.version() : entry.version() + 1;
        }
        gather(
                key,
                new Put(
                        key,
                        found.bytes(),
                        null,
                        found.contentType(),
                        found.expiry(),
                        Condition.NONE,
                        false,
                        found.type()));
        return found.valueVersion();
    }

    /** Copies a large value. These are never part of a batch, so it need not wait for other changes. */
    private boolean upload(NamespacedKey key, Entry entry) throws IOException {
        if (!Long.valueOf(entry.version()).equals(uploaded.get(key))) {
            try (Upload upload = copy.upload(key, Consistency.QUORUM)) {
                if (!source.read(namespace, entry, piece -> join(upload.add(piece)))) {
                    return false;
                }
                var unused = join(upload.commit(entry.contentType(), entry.expiry(), Condition.NONE));
            }
            uploaded.put(key, entry.version());
            gatheredBytes += entry.length();
            long unused = copied.incrementAndGet();
        }
        gathered.remove(key);
        return true;
    }

    private void gather(NamespacedKey key, Command command) {
        gathered.put(key, command);
        gatheredBytes += OVERHEAD + command.bytes();
    }

    private void forget() {
        gathered.clear();
        gatheredBytes = 0;
        gatheredMillis = 0;
        uploaded.clear();
    }

    /** Atomically writes the pending changes and, if given, the new position. */
    private void write(@Nullable CopyPosition reached) {
        List<Command> commands = new ArrayList<>(gathered.values());
        if (reached != null) {
            commands.add(new Put(record, reached.encode()));
        }
        var unused = join(copy.execute(new ServiceTransaction(commands, List.of(), false, null), Consistency.QUORUM));
        long unusedToo = copied.addAndGet(gathered.size());
        if (reached == null) {
            gathered.clear();
            gatheredBytes = 0;
        } else {
            forget();
            place = reached;
            written = System.currentTimeMillis();
        }
    }

    private static <T extends @Nullable Object> T join(CompletableFuture<T> future) {
        try {
            return future.join();
        } catch (CompletionException e) {
            throw ServiceException.refusal(ServiceException.cause(e));
        }
    }

    /** {@return the key of the record that tracks the copy of a namespace} */
    static NamespacedKey recordOf(Namespace namespace) {
        return NamespacedKey.clusterRecord("copied/" + namespace.name());
    }
}
