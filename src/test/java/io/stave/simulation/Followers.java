package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Change;
import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.ReadView;
import io.stave.Snapshot;
import io.stave.StoreIOException;
import io.stave.simulation.KeyUniverse.Span;
import io.stave.simulation.Observation.Found;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Consumers of the change feed. Each keeps a copy, which must equal the store at each version that it reaches. */
final class Followers {

    private static final int MAX_FOLLOWERS = 3;

    private final Simulation run;
    private final List<Follower> followers = new ArrayList<>();

    private int started;

    Followers(Simulation run) {
        this.run = run;
    }

    void use(Dice dice) {
        if (followers.size() == MAX_FOLLOWERS && dice.oneIn(4)) {
            followers.remove(0).pause();
        }
        boolean starts = dice.below(MAX_FOLLOWERS) >= followers.size();
        Follower follower = starts ? new Follower(dice) : dice.among(followers);
        if (starts) {
            followers.add(follower);
        }
        follower.follow(dice.upTo(2000), dice);
        if (dice.oneIn(4)) {
            follower.pause();
        }
    }

    /** A feed of puts has each value that is present, and needs no retention. */
    void readPuts() {
        run.log("read the feed of puts");
        run.promises.makeDurable();
        Set<Integer> keys = new HashSet<>();
        try (Changes.Cursor cursor = run.store().changes(new byte[0]).putsOnly().after(0)) {
            for (Change change = cursor.next(Duration.ZERO); change != null; change = cursor.next(Duration.ZERO)) {
                int key = run.keys.indexOf(change.key());
                Value value = run.history.current()[key];
                if (value != null && value.hasVersion(change.version()) && Arrays.equals(value.bytes, change.value())) {
                    keys.add(key);
                }
            }
        }
        Window now = Window.of(run.history.current(), run.millis(), run.millis());
        run.ledger.make(
                Check.FEED_OF_PUTS,
                () -> IntStream.range(0, run.keys.count())
                        .forEach(
                                key -> assertTrue(keys.contains(key) || now.mayBeAbsent(key), "no put of key " + key)));
    }

    /** The store is idle and has finished its drops, so each must reach its last write. */
    void catchUp(Dice dice) {
        for (Follower follower : followers) {
            if (!follower.follow(Integer.MAX_VALUE, dice)) {
                follower.follow(Integer.MAX_VALUE, dice);
            }
            run.ledger.make(
                    Check.CATCH_UP,
                    () -> assertTrue(
                            follower.version >= run.history.lastVersion(),
                            () -> follower + " lags behind an idle writer"));
            follower.compare();
        }
    }

    void pause() {
        followers.forEach(Follower::pause);
    }

    private final class Follower {
        private final int number = started++;
        private final boolean usesReader;
        private final boolean keysOnly;
        private final Span span;
        private final Map<Integer, Found> copy = new HashMap<>();
        private Changes.@Nullable Cursor cursor;
        private @Nullable String token;
        private long version;
        private long lastChange;
        private int disruptions;

        Follower(Dice dice) {
            this.usesReader = run.includes(Operation.READER) && dice.oneIn(2);
            this.keysOnly = dice.oneIn(4);
            this.span = dice.oneIn(4) ? run.keys.spaceOf(run.anyKey(dice)) : run.keys.withPrefix(new byte[0]);
        }

        /** Returns false if it has to start again. */
        boolean follow(int limit, Dice dice) {
            run.log(this + " takes up to " + limit + " changes");
            try {
                if (cursor == null) {
                    cursor = token == null ? start(dice) : feed().resume(token);
                }
                Duration wait = dice.of(Duration.ZERO, Duration.ofMillis(1));
                for (int i = 0; i < limit && next(wait); i++) {}
                run.ledger.make(Check.CHANGES_KEPT, () -> {});
                return true;
            } catch (ChangesLostException e) {
                run.log("it must start again");
                run.reach(Milestone.CHANGES_LOST);
                run.ledger.failed(Check.CHANGES_KEPT, whyChangesAreLost(), e.toString(), e);
                pause();
                token = null;
                return false;
            } catch (CorruptionException e) {
                // A writer that has stopped appends no sync marker, so its readers cannot learn why a blob is gone.
                if (usesReader && run.host.needsRestart() && Faults.isMissingBlob(e)) {
                    run.ledger.failed(Check.NO_EXCEPTION, "a killed or stopped store", e.toString(), e);
                } else {
                    run.host.excuse(e);
                }
                pause();
                token = null; // the cursor has skipped that change
                return false;
            } catch (StoreIOException e) {
                if (!usesReader || !ReaderProcess.isOutdated(e)) {
                    throw e;
                }
                run.reader.excuseOutdated(e, run.reader.store().version());
                return false;
            } finally {
                if (run.host.needsRestart()) {
                    run.host.tokensMayBeStale();
                }
            }
        }

        private @Nullable String whyChangesAreLost() {
            if (!run.configuration.keepsChanges()) {
                return "no retention";
            } else if (disruptions != run.host.disruptions()) {
                return "a lost write or another directory";
            }
            // The store gives up retention while it cannot tell that it has space.
            return run.includesDiskErrors() ? "an I/O error" : run.host.faults.shortage();
        }

        private Changes feed() {
            Changes feed = (usesReader ? run.reader.store() : run.store()).changes(span.prefix());
            return keysOnly ? feed.keysOnly() : feed;
        }

        private Changes.Cursor start(Dice dice) {
            copy.clear();
            version = 0;
            disruptions = run.host.disruptions();
            if (usesReader) {
                run.reader.store().refresh();
            }
            String start = null;
            if (dice.oneIn(3) && usesReader) {
                load(run.reader.store(), run.reader.store().version());
            } else if (dice.oneIn(2)) {
                if (!usesReader) {
                    run.store().sync();
                }
                try (Snapshot snapshot =
                        usesReader ? run.reader.store().snapshot() : run.store().snapshot()) {
                    load(snapshot, snapshot.version());
                    start = dice.oneIn(2) ? snapshot.token() : null;
                }
            }
            lastChange = version;
            run.log("it starts after v" + version);
            try {
                return start == null ? feed().after(version) : feed().resume(start);
            } catch (ChangesLostException e) {
                assertTrue(version < feed().since(), "a version that the feed accepts is rejected");
                throw e;
            }
        }

        private void load(ReadView view, long at) {
            for (Entry entry : span.of(view).first(Integer.MAX_VALUE)) {
                copy.put(run.keys.indexOf(entry.key()), Found.of(entry));
            }
            version = at;
        }

        private boolean next(Duration wait) {
            Change change = cursor.next(wait);
            run.trace(() -> change + ", and the cursor is at v" + cursor.version());
            if (cursor.version() > version) {
                version = cursor.version();
                run.history.durableUpTo(version);
                compare();
            }
            if (change == null) {
                return false;
            }
            assertTrue(change.version() > lastChange, () -> this + " receives " + change + " out of order");
            lastChange = change.version();
            int key = run.keys.indexOf(change.key());
            assertTrue(span.first() <= key && key < span.end(), "a change without the prefix");
            if (change.deleted()) {
                copy.remove(key);
            } else {
                copy.put(key, new Found(change.value(), change.version(), Value.expiry(change.expiry())));
                assertEquals(keysOnly, change.value() == null);
            }
            return true;
        }

        void compare() {
            Observation seen = new Observation(toString());
            long now = run.millis();
            for (int key = span.first(); key < span.end(); key++) {
                Found found = copy.get(key);
                boolean expired = found != null && found.expiry() != Value.NO_EXPIRY && found.expiry() <= now;
                // Nothing deletes an expired value from the copy, so it is back after the clock was set back.
                if (expired
                        || found == null
                        || found.expiry() == Value.NO_EXPIRY
                        || found.expiry() > run.history.latestMillis()) {
                    seen.key(key, expired ? null : found);
                }
            }
            run.compare(Check.FOLLOWER, seen, version, now, now);
        }

        void pause() {
            if (cursor != null) {
                token = cursor.token();
                cursor.close();
                cursor = null;
            }
        }

        @Override
        public String toString() {
            return "follower " + number + (usesReader ? " of the reader" : "") + " at v" + version;
        }
    }
}
