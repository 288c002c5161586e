package io.stave.engine.model;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The expected content of a store: the durable state, followed by the writes that a crash may still undo, in sequence
 * order.
 *
 * <p>After a crash the store must hold the state after some prefix of these writes (I4: no holes), with the versions it
 * issued, except for expired values. The prefix contains all writes of a batch or none (I5).
 */
public final class History {

    /** One write of a batch; no value for a delete, expiry 0 for a value that never expires. */
    public record Change(int key, byte @Nullable [] value, long expiry) {

        /** A delete, or a put that never expires. */
        public Change(int key, byte @Nullable [] value) {
            this(key, value, 0);
        }
    }

    /** What is known of a key after a write. */
    private record Written(int key, KeyModel cell) {}

    /** What a crash may take back as a whole: a write, or a batch; version 0 if it was not acknowledged. */
    private record Event(List<Written> writes, long firstVersion) {
        boolean answered() {
            return firstVersion != 0;
        }

        /** The same writes, with another cell for some. */
        Event with(UnaryOperator<Written> change) {
            return new Event(writes.stream().map(change).toList(), firstVersion);
        }
    }

    private final LongSupplier clock;
    private final TreeMap<Integer, KeyModel> durable = new TreeMap<>();
    private final List<Event> volatileEvents = new ArrayList<>();
    private long largestVersion;

    /** Of a store in which nothing expires. */
    public History() {
        this(() -> Long.MIN_VALUE);
    }

    /** Of a store whose clock shows so many epoch milliseconds. */
    public History(LongSupplier clock) {
        this.clock = clock;
    }

    /** An independent copy. */
    public History copy() {
        return copy(clock);
    }

    /** An independent copy with a clock of its own. */
    public History copy(LongSupplier itsClock) {
        History copy = new History(itsClock);
        copy.durable.putAll(durable);
        copy.volatileEvents.addAll(volatileEvents);
        copy.largestVersion = largestVersion;
        return copy;
    }

    /** A write was applied and got a version, which nobody may have seen before (I3). */
    public void applied(int key, byte @Nullable [] value, long version) {
        applied(key, value, 0, version);
    }

    /** A write was applied whose value expires, or never if that is 0. */
    public void applied(int key, byte @Nullable [] value, long expiry, long version) {
        if (version <= largestVersion) {
            throw new AssertionError("version " + version + " was given out after version " + largestVersion);
        }
        largestVersion = version;
        volatileEvents.add(new Event(List.of(written(key, value, expiry, version)), version));
    }

    /** A batch was applied: its versions follow each other. */
    public void applied(List<Change> batch, long firstVersion) {
        if (firstVersion <= largestVersion) {
            throw new AssertionError("version " + firstVersion + " was given out after version " + largestVersion);
        }
        largestVersion = firstVersion + batch.size() - 1;
        volatileEvents.add(new Event(written(batch, firstVersion), firstVersion));
    }

    /**
     * A write was given to the store and not acknowledged: it is not visible, and until the next force a crash may show
     * it.
     */
    public void unanswered(int key, byte @Nullable [] value) {
        unanswered(key, value, 0);
    }

    /** The same for a value that expires. */
    void unanswered(int key, byte @Nullable [] value, long expiry) {
        volatileEvents.add(new Event(List.of(written(key, value, expiry, 0)), 0));
    }

    /** The same for a batch. */
    public void unanswered(List<Change> batch) {
        volatileEvents.add(new Event(written(batch, 0), 0));
    }

    private List<Written> written(List<Change> batch, long firstVersion) {
        List<Written> writes = new ArrayList<>();
        for (Change change : batch) {
            long version = firstVersion == 0 ? 0 : firstVersion + writes.size();
            writes.add(written(change.key, change.value, change.expiry, version));
        }
        return writes;
    }

    private Written written(int key, byte @Nullable [] value, long expiry, long version) {
        KeyModel cell =
                value == null ? KeyModel.EMPTY : KeyModel.of(new ModelValue(version, value, expiry), clock.getAsLong());
        return new Written(key, cell);
    }

    /** Nothing acknowledged so far may be lost any more, and nothing else may come back. */
    public void allDurable() {
        TreeMap<Integer, KeyModel> state = state();
        durable.clear();
        durable.putAll(state);
        volatileEvents.clear();
    }

    /** Whether there is nothing that a crash may take back. */
    public boolean allIsDurable() {
        return volatileEvents.isEmpty();
    }

    /** The same, but what was not acknowledged since the last acknowledgement may still be there. */
    public void acknowledgedIsDurable() {
        List<Event> last = new ArrayList<>();
        volatileEvents.forEach(event -> {
            if (event.answered()) {
                last.clear();
            } else {
                last.add(event);
            }
        });
        allDurable();
        volatileEvents.addAll(last);
    }

    private TreeMap<Integer, KeyModel> state() {
        TreeMap<Integer, KeyModel> state = new TreeMap<>(durable);
        volatileEvents.stream().filter(Event::answered).forEach(event -> apply(event, state, Map.of()));
        return state;
    }

    /** What the running store must show. */
    public Map<Integer, ModelValue> now() {
        TreeMap<Integer, ModelValue> visible = new TreeMap<>();
        state().forEach((key, cell) -> {
            ModelValue held = cell.visible(clock.getAsLong());
            if (held != null) {
                visible.put(key, held);
            }
        });
        return visible;
    }

    /** The records that the running store need not show, and may hold: for each key the longest. */
    Map<Integer, ModelValue> hidden() {
        TreeMap<Integer, ModelValue> hidden = new TreeMap<>();
        state().forEach((key, cell) -> {
            if (cell.visible(clock.getAsLong()) == null) {
                cell.after(null, clock.getAsLong())
                        .ghosts()
                        .forEach(ghost ->
                                hidden.merge(key, ghost, (a, b) -> a.value().length < b.value().length ? b : a));
            }
        });
        return hidden;
    }

    /** What a key holds, or null if it is absent. */
    @Nullable
    ModelValue held(int key) {
        return now().get(key);
    }

    /** The version of a key, 0 if it is absent. */
    public long version(int key) {
        ModelValue held = held(key);
        return held == null ? 0 : held.version();
    }

    /** The clock went on, so that more may have expired. */
    public void clockWentOn() {
        durable.replaceAll((key, cell) -> cell.at(clock.getAsLong()));
        volatileEvents.replaceAll(
                event -> event.with(written -> new Written(written.key, written.cell.at(clock.getAsLong()))));
    }

    /** The clock was set back, and the store shows {@code found}: of what had expired some may be there again. */
    void clockWasSetBack(Map<Integer, ModelValue> found) {
        Map<Integer, KeyModel> state = state();
        if (!agrees(state, found)) {
            throw new AssertionError("the clock was set back:\nfound    " + found + "\nexpected " + state);
        }
        after(state, found).forEach(this::know);
    }

    /**
     * What the running store has shown tells of the newest write that it has acknowledged; of the ones before a crash
     * may tell more.
     */
    private void know(int key, KeyModel cell) {
        for (int i = volatileEvents.size() - 1; i >= 0; i--) {
            Event event = volatileEvents.get(i);
            if (event.answered() && event.writes.stream().anyMatch(written -> written.key == key)) {
                // A batch may write a key several times; only the last one counts.
                volatileEvents.set(i, event.with(written -> written.key == key ? new Written(key, cell) : written));
                return;
            }
        }
        durable.put(key, cell);
    }

    /**
     * The store shows {@code found} after a crash: it must be the state behind a prefix. From here on that is what is
     * durable.
     */
    public void recovered(Map<Integer, ModelValue> found) {
        TreeMap<Integer, KeyModel> state = new TreeMap<>(durable);
        TreeMap<Integer, KeyModel> withUnanswered = new TreeMap<>(durable);
        TreeMap<Integer, KeyModel> known = new TreeMap<>();
        boolean agreed = agree(state, found, known);
        for (Event event : volatileEvents) {
            if (!event.answered()) {
                apply(event, withUnanswered, found);
                TreeMap<Integer, KeyModel> alone = new TreeMap<>(state);
                apply(event, alone, found);
                agreed |= agree(alone, found, known);
            } else {
                apply(event, state, found);
                withUnanswered.clear();
                withUnanswered.putAll(state);
            }
            agreed |= agree(withUnanswered, found, known);
        }
        if (!agreed) {
            throw new AssertionError("recovered a state that never was:\nfound    " + found + "\ndurable  " + durable
                    + "\nthen     " + describe(volatileEvents));
        }
        durable.clear();
        durable.putAll(known);
        volatileEvents.clear();
        found.values().forEach(held -> largestVersion = Math.max(largestVersion, held.version()));
    }

    /** If the state agrees with what was found, adds to {@code known} what that tells. */
    private boolean agree(Map<Integer, KeyModel> state, Map<Integer, ModelValue> found, Map<Integer, KeyModel> known) {
        boolean agrees = agrees(state, found);
        if (agrees) {
            after(state, found).forEach((key, cell) -> known.merge(key, cell, KeyModel::or));
        }
        return agrees;
    }

    private boolean agrees(Map<Integer, KeyModel> state, Map<Integer, ModelValue> found) {
        return keys(state, found).stream()
                .allMatch(key -> state.getOrDefault(key, KeyModel.EMPTY).allows(found.get(key), clock.getAsLong()));
    }

    private Map<Integer, KeyModel> after(Map<Integer, KeyModel> state, Map<Integer, ModelValue> found) {
        TreeMap<Integer, KeyModel> after = new TreeMap<>();
        for (int key : keys(state, found)) {
            after.put(key, state.getOrDefault(key, KeyModel.EMPTY).after(found.get(key), clock.getAsLong()));
        }
        return after;
    }

    private static TreeSet<Integer> keys(Map<Integer, KeyModel> state, Map<Integer, ModelValue> found) {
        TreeSet<Integer> keys = new TreeSet<>(state.keySet());
        keys.addAll(found.keySet());
        return keys;
    }

    /** Applies an event; the version of a write that was never answered is whatever was found, if it is a new one. */
    private void apply(Event event, Map<Integer, KeyModel> state, Map<Integer, ModelValue> found) {
        for (Written written : event.writes) {
            KeyModel cell = written.cell;
            ModelValue held = cell.held();
            ModelValue there = found.get(written.key);
            if (held != null
                    && held.version() == 0
                    && there != null
                    && there.version() > largestVersion
                    && Arrays.equals(held.value(), there.value())) {
                cell = new KeyModel(
                        new ModelValue(there.version(), held.value(), held.expiry()), cell.lapsed(), cell.ghosts());
            }
            state.put(written.key, cell);
        }
    }

    private static String describe(List<Event> events) {
        StringBuilder text = new StringBuilder();
        for (Event event : events) {
            text.append("\n  from version ").append(event.firstVersion).append(':');
            for (Written written : event.writes) {
                text.append(" key ").append(written.key).append(' ').append(written.cell);
            }
        }
        return text.toString();
    }
}
