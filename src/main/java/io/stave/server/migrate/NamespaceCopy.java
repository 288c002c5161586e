package io.stave.server.migrate;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.server.migrate.SourceServer.Entry;
import io.stave.server.migrate.SourceServer.Page;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Item;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.service.Transaction;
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
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The copy of a namespace. It lists all keys, and then follows what has changed since. How far it has come is a record
 * of the copy, written together with what it covers: so it goes on from there after a kill. For one thread, but for the
 * figures.
 */
final class NamespaceCopy {

    /** So much that has come is written and noted, even if a part of a batch is still to come. */
    private static final long MOST_BYTES = 16L << 20;

    /** What a key takes beside its bytes and value. */
    private static final int OVERHEAD = 200;

    /** How often the place is noted while nothing changes. */
    private static final int NOTED_MILLIS = 60_000;

    private static final int PAGE = 1_000;

    /** While something is ahead of the changes, they are asked for at least so often. */
    private static final int SHORT_WAIT_MILLIS = 100;

    /**
     * How to go about it.
     *
     * @param page how many keys are asked for together
     * @param patienceMillis how long to wait for the rest of a batch, which may never be there while a key of a cluster
     *     is written all the time; and for the changes to come as far as the list has
     */
    record Manner(int page, long patienceMillis) {}

    static final Manner USUAL = new Manner(PAGE, 1_000);

    /**
     * How far the copy has come.
     *
     * @param complete when it had all that the source had, in milliseconds since 1970; 0 for never
     * @param changes behind which changes are to come
     * @param page where the list goes on; null when it has ended
     * @param last the last key of the list that is copied; null if there is none
     */
    private record Place(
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

        static Place decode(byte[] record) {
            String[] parts = new String(record, StandardCharsets.US_ASCII).split(" ", -1);
            return new Place(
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
    private final Manner manner;
    private final Key record;

    /** What is noted in the copy; null before the first page, and when the list has to begin anew. */
    private @Nullable Place place;

    /** Behind which changes are to come, those that have gathered included. */
    private String cursor = "";

    private final Map<Key, Command> gathered = new LinkedHashMap<>();
    private long gatheredBytes;

    /**
     * Keys of which there is something newer than the changes so far, up to which version. Until that comes as a change
     * too, a part of its batch may be missing. None will come if the key has expired.
     */
    private final Map<Key, Long> ahead = new HashMap<>();

    private long aheadSince;

    /** Versions of long values that are there already, should their page have to be asked for again. */
    private final Map<Key, Long> uploaded = new HashMap<>();

    /** When something was written last, in milliseconds since 1970. */
    private long written;

    /** Whether the last response came from a node that may lack acknowledged changes. */
    private boolean lagging;

    /** Whether the user has asked for a new copy, whatever the source holds, and it has not begun yet. */
    private boolean forced;

    private volatile long complete;
    private volatile boolean isComplete;
    private final AtomicLong copied = new AtomicLong();

    NamespaceCopy(SourceServer source, SourceCheck check, KeyValueService copy, Namespace namespace, Manner manner) {
        this.source = source;
        this.check = check;
        this.copy = copy;
        this.namespace = namespace;
        this.manner = manner;
        this.record = Key.ofServers("copied/" + namespace.name());
        Value found = join(copy.get(record, Consistency.QUORUM));
        if (found != null) {
            Place known = Place.decode(found.bytes());
            place = known;
            cursor = known.changes;
            complete = known.complete;
        }
    }

    /** Requires the source to continue the history that is stored. Call before the first step of any namespace. */
    void resume() {
        if (place != null) {
            check.remember(cursor);
        }
    }

    /** Lists all keys again, from whichever source answers. Call instead of {@link #resume}. */
    void recopy() {
        place = null;
        complete = 0;
        forced = true;
    }

    /** {@return when it had all that the source had, in milliseconds since 1970; 0 for never} */
    long complete() {
        return complete;
    }

    /** {@return whether it has come to the present since it was opened} */
    boolean isComplete() {
        return isComplete;
    }

    /** {@return how many keys were put or deleted} */
    long copied() {
        return copied.get();
    }

    /**
     * Asks the source once, and copies what it says.
     *
     * @param waitMillis for how long the source may wait until something changes
     * @throws IOException if the source does not answer; calling this again goes on where it was
     * @throws ServiceException if the copy cannot be written now; likewise
     * @throws CommandException if the source is not the one that the copy was made from
     */
    void step(long waitMillis) throws IOException {
        Place from = place;
        if (from == null || from.page != null) {
            list(from);
        } else {
            // Without a wait the answer has all that there is, and comes at once.
            boolean isLate = System.currentTimeMillis() - aheadSince >= manner.patienceMillis;
            long most = ahead.isEmpty() ? isComplete ? waitMillis : 0 : isLate ? 0 : SHORT_WAIT_MILLIS;
            most = lagging ? Math.max(most, SHORT_WAIT_MILLIS) : most;
            follow(from, Math.min(waitMillis, most));
        }
    }

    private void list(@Nullable Place from) throws IOException {
        Page page = source.list(namespace, from == null ? null : from.page, manner.page);
        int few = few(page.entries());
        if (few < page.entries().size()) {
            page = source.list(namespace, from == null ? null : from.page, few);
        }
        String changes = from == null ? String.valueOf(page.changes()) : from.changes;
        byte[] last = from == null ? null : from.last;
        check.verify(namespace); // a page does not say which server it is from
        if (from == null && page.entries().isEmpty() && !forced) {
            requireSource();
        }
        check.remember(changes);
        Set<Key> there = new HashSet<>();
        for (Entry entry : page.entries()) {
            Key key = Key.of(namespace, entry.key());
            there.add(key);
            long unused = take(key, entry);
            last = entry.key();
        }
        if (page.cursor() == null || !there.isEmpty()) {
            deleteOthers(from == null ? null : from.last, page.cursor() == null ? null : last, there);
        }
        write(new Place(complete, changes, page.cursor(), page.cursor() == null ? null : last));
        cursor = changes;
        forced = false;
        if (page.cursor() == null) { // it may have a part of a batch that comes as a change a moment later
            ahead.put(record, Long.MAX_VALUE);
            aheadSince = System.currentTimeMillis();
        }
    }

    /** {@return how many keys to copy before the place is noted: long values should not have to come twice} */
    private static int few(List<Entry> entries) {
        long bytes = 0;
        int count = 0;
        while (count < entries.size() && bytes <= MOST_BYTES) {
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

    /** Deletes what the copy has between two keys and the source has not; null for the first and the last. */
    private void deleteOthers(byte @Nullable [] after, byte @Nullable [] until, Set<Key> there) {
        byte[] from = after;
        do {
            KeyValueService.Page own = join(copy.list(namespace, new byte[0], from, PAGE, false, Consistency.QUORUM));
            for (Item item : own.items()) {
                Key key = Key.of(namespace, item.key());
                if (until != null && Arrays.compareUnsigned(item.key(), until) > 0) {
                    return;
                }
                if (!there.contains(key)) {
                    gather(key, new Delete(key));
                }
                if (gatheredBytes > MOST_BYTES) {
                    write(null);
                }
            }
            from = own.next();
        } while (from != null);
    }

    private void follow(Place from, long waitMillis) throws IOException {
        long asked = System.currentTimeMillis();
        Page page = source.changes(namespace, cursor, manner.page, waitMillis);
        if (page == null) {
            if (!isEmpty()) {
                check.verify(namespace, cursor);
            }
            place = null; // changes are lost, and all keys are to be listed again
            isComplete = false;
            forget();
            ahead.clear();
            return;
        }
        for (Entry change : page.entries()) {
            Key key = Key.of(namespace, change.key());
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
        boolean isWhole = !page.more() && ahead.isEmpty();
        boolean isLate = !page.more() && !ahead.isEmpty() && asked - aheadSince >= manner.patienceMillis;
        // An answer without changes is as old as the wait was long, at the most.
        long reached = page.entries().isEmpty() ? Math.min(now, asked + waitMillis) : asked;
        if (lagging && (isWhole || isLate)) {
            // Keep the changes of the shards that do answer, but the copy is no more recent than it was.
            if (gatheredBytes > 0) {
                write(new Place(complete, cursor, null, null));
            }
            ahead.clear();
        } else if (isWhole || isLate) {
            if (gatheredBytes > 0 || from.complete == 0 || now - written >= NOTED_MILLIS) {
                write(new Place(reached, cursor, null, null));
            }
            ahead.clear();
            complete = reached;
            isComplete = true;
        } else if (gatheredBytes > MOST_BYTES) {
            write(new Place(complete, cursor, null, null));
        }
    }

    /**
     * Brings a value, which may have to be asked for.
     *
     * @return its version; one more than that of the change if the key was deleted or replaced meanwhile
     */
    private long take(Key key, Entry entry) throws IOException {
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
            if (entry.expiry() != Value.NEVER) { // no change says that it has expired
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

    /** Brings a long value. No batch has one, so it need not wait for other changes. */
    private boolean upload(Key key, Entry entry) throws IOException {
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

    private void gather(Key key, Command command) {
        gathered.put(key, command);
        gatheredBytes += OVERHEAD + command.bytes();
    }

    private void forget() {
        gathered.clear();
        gatheredBytes = 0;
        uploaded.clear();
    }

    /** Writes what has gathered, and where that has led if it has, at one point in time. */
    private void write(@Nullable Place reached) {
        List<Command> commands = new ArrayList<>(gathered.values());
        if (reached != null) {
            commands.add(new Put(record, reached.encode()));
        }
        var unused = join(copy.execute(new Transaction(commands, List.of(), false, null), Consistency.QUORUM));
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

    private static <T extends @Nullable Object> T join(CompletableFuture<T> answer) {
        try {
            return answer.join();
        } catch (CompletionException e) {
            throw ServiceException.refusal(ServiceException.cause(e));
        }
    }
}
