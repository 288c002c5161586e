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

    /** The model of a key after a write. */
    private record Written(int key, KeyModel cell) {}

    /** A write or batch that a crash loses atomically; the version is 0 if it was not acknowledged. */
    private record Event(List<Written> writes, long firstVersion) {
        boolean isAcknowledged() {
            return firstVersion != 0;
        }

        /** Returns this event with its writes transformed. */
        Event with(UnaryOperator<Written> change) {
            return new Event(writes.stream().map(change).toList(), firstVersion);
        }
    }

    private final LongSupplier clock;
    private final TreeMap<Integer, KeyModel> durable = new TreeMap<>();
    private final List<Event> volatileEvents = new ArrayList<>();
    private long largestVersion;

    /** Creates the history of a store in which nothing expires. */
    public History() {
        this(() -> Long.MIN_VALUE);
    }

    /** Creates a history with a clock in epoch milliseconds. */
    public History(LongSupplier clock) {
        this.clock = clock;
    }

    public History copy() {
        return copy(clock);
    }

    /** Returns an independent copy with its own clock. */
    public History copy(LongSupplier itsClock) {
        History copy = new History(itsClock);
        copy.durable.putAll(durable);
        copy.volatileEvents.addAll(volatileEvents);
        copy.largestVersion = largestVersion;
        return copy;
    }

    /** Records an applied write, whose version must be new (I3). */
    public void applied(int key, byte @Nullable [] value, long version) {
        applied(key, value, 0, version);
    }

    /** Records an applied write with an expiry; 0 means none. */
    public void applied(int key, byte @Nullable [] value, long expiry, long version) {
        if (version <= largestVersion) {
            throw new AssertionError("version " + version + " was issued after version " + largestVersion);
        }
        largestVersion = version;
        volatileEvents.add(new Event(List.of(written(key, value, expiry, version)), version));
    }

    /** Records an applied batch, whose versions are consecutive. */
    public void applied(List<Change> batch, long firstVersion) {
        if (firstVersion <= largestVersion) {
            throw new AssertionError("version " + firstVersion + " was issued after version " + largestVersion);
        }
        largestVersion = firstVersion + batch.size() - 1;
        volatileEvents.add(new Event(written(batch, firstVersion), firstVersion));
    }

    /** Records an applied batch that begins with a drop of some keys. The drop takes one version. */
    public void applied(List<Change> dropped, List<Change> rest, long firstVersion) {
        if (firstVersion <= largestVersion) {
            throw new AssertionError("version " + firstVersion + " was issued after version " + largestVersion);
        }
        largestVersion = firstVersion + rest.size();
        List<Written> writes = written(dropped, firstVersion);
        writes.addAll(written(rest, firstVersion + 1));
        volatileEvents.add(new Event(writes, firstVersion));
    }

    /** Records an unacknowledged write. It is invisible, but a crash before the next fsync may expose it. */
    public void unacknowledged(int key, byte @Nullable [] value) {
        unacknowledged(key, value, 0);
    }

    /** As above, with an expiry. */
    void unacknowledged(int key, byte @Nullable [] value, long expiry) {
        volatileEvents.add(new Event(List.of(written(key, value, expiry, 0)), 0));
    }

    /** As above, for a batch. */
    public void unacknowledged(List<Change> batch) {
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

    /** Records that all acknowledged writes are durable and that no unacknowledged write can appear. */
    public void allDurable() {
        TreeMap<Integer, KeyModel> state = state();
        durable.clear();
        durable.putAll(state);
        volatileEvents.clear();
    }

    /** Whether a crash can lose nothing. */
    public boolean allIsDurable() {
        return volatileEvents.isEmpty();
    }

    /** Like {@link #allDurable}, but unacknowledged writes after the last acknowledged one may still appear. */
    public void acknowledgedIsDurable() {
        List<Event> last = new ArrayList<>();
        volatileEvents.forEach(event -> {
            if (event.isAcknowledged()) {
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
        volatileEvents.stream().filter(Event::isAcknowledged).forEach(event -> apply(event, state, Map.of()));
        return state;
    }

    /** Returns the expected contents of the running store. */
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

    /** Returns the invisible records that the running store may still hold; the longest for each key. */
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

    /** Returns a key's value, or null if it is absent. */
    @Nullable
    ModelValue held(int key) {
        return now().get(key);
    }

    /** The version of a key, 0 if it is absent. */
    public long version(int key) {
        ModelValue held = held(key);
        return held == null ? 0 : held.version();
    }

    /** Records that the clock advanced, so that more values may have expired. */
    public void clockAdvanced() {
        durable.replaceAll((key, cell) -> cell.at(clock.getAsLong()));
        volatileEvents.replaceAll(
                event -> event.with(written -> new Written(written.key, written.cell.at(clock.getAsLong()))));
    }

    /**
     * Applies an observation of the running store to the key's newest acknowledged write only; a crash may reveal more
     * about earlier ones.
     */
    private void know(int key, KeyModel cell) {
        for (int i = volatileEvents.size() - 1; i >= 0; i--) {
            Event event = volatileEvents.get(i);
            if (event.isAcknowledged() && event.writes.stream().anyMatch(written -> written.key == key)) {
                // A batch may write a key several times; only the last one counts.
                volatileEvents.set(i, event.with(written -> written.key == key ? new Written(key, cell) : written));
                return;
            }
        }
        durable.put(key, cell);
    }

    /**
     * Checks that {@code found} after a crash is the state after a prefix of the writes, and makes it the durable
     * state.
     */
    public void recovered(Map<Integer, ModelValue> found) {
        TreeMap<Integer, KeyModel> state = new TreeMap<>(durable);
        TreeMap<Integer, KeyModel> withUnacknowledged = new TreeMap<>(durable);
        TreeMap<Integer, KeyModel> known = new TreeMap<>();
        boolean agreed = agree(state, found, known);
        for (Event event : volatileEvents) {
            if (!event.isAcknowledged()) {
                apply(event, withUnacknowledged, found);
                TreeMap<Integer, KeyModel> alone = new TreeMap<>(state);
                apply(event, alone, found);
                agreed |= agree(alone, found, known);
            } else {
                apply(event, state, found);
                withUnacknowledged.clear();
                withUnacknowledged.putAll(state);
            }
            agreed |= agree(withUnacknowledged, found, known);
        }
        if (!agreed) {
            throw new AssertionError("the recovered state matches no earlier state:\nfound    " + found + "\ndurable  "
                    + durable + "\nthen     " + describe(volatileEvents));
        }
        durable.clear();
        durable.putAll(known);
        volatileEvents.clear();
        found.values().forEach(held -> largestVersion = Math.max(largestVersion, held.version()));
    }

    /** If the state matches what was found, adds what follows from that to {@code known}. */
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

    /** Applies an event. An unacknowledged write takes the version that was found, provided that is a new one. */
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
