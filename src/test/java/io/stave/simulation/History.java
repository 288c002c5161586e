package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The state of the store after each write. A state has the value of each key by its index, or null. */
final class History {

    /** @param opaque whether it stands for unknown writes, whose states in between are unknown too */
    record Commit(long first, long last, List<Effect> effects, Value[] state, boolean opaque) {}

    /** By their last version. */
    private final TreeMap<Long, Commit> commits = new TreeMap<>();

    /** Of all timelines. Each is dropped once it has lapsed. */
    private final List<Value> expiring = new ArrayList<>();

    private long durable;
    private long latestMillis;
    private boolean restarted;

    History(int keys) {
        restart(new Value[keys]);
    }

    /**
     * Forgets all writes, after the directory was replaced or repaired. The open that follows must be {@link #opened}.
     */
    void restart(Value[] state) {
        commits.clear();
        commits.put(0L, new Commit(0, 0, List.of(), state, true));
        durable = 0;
        restarted = true;
        Stream.of(state).filter(value -> value != null && !value.lapsed).forEach(expiring::add);
    }

    /** Whether the version of the first state is still unknown. */
    boolean isRestarted() {
        return restarted;
    }

    void opened(long version) {
        commits.put(version, new Commit(0, version, List.of(), commits.remove(0L).state, true));
        durable = version;
        restarted = false;
    }

    long lastVersion() {
        return commits.lastKey();
    }

    Value[] current() {
        return commits.lastEntry().getValue().state;
    }

    void commit(long first, long last, List<Effect> effects, boolean opaque) {
        assertTrue(first > lastVersion(), () -> "version " + first + " does not follow " + lastVersion());
        Value[] state = Effect.applyAll(effects, current(), first, last);
        for (Effect effect : effects) {
            Value value = effect.first() < effect.end() ? state[effect.first()] : null;
            if (value != null && value.expiry != Value.NO_EXPIRY) {
                expiring.add(value);
            }
        }
        commits.put(last, new Commit(first, last, effects, state, opaque));
    }

    /** Returns the state that a view with this version must show, or null if it is unknown. */
    Value @Nullable [] at(long version) {
        Map.Entry<Long, Commit> next = commits.higherEntry(version);
        if (next != null && next.getValue().first <= version) {
            assertTrue(next.getValue().opaque, () -> "version " + version + " is inside a batch");
            return null;
        }
        return commits.floorEntry(version).getValue().state;
    }

    /** The last version of the write that has this one, or 0 if there is none. */
    long endOfCommit(long version) {
        Map.Entry<Long, Commit> commit = commits.ceilingEntry(version);
        return commit == null || commit.getValue().opaque ? 0 : commit.getKey();
    }

    /** The states from that at {@code version} on. */
    List<Value[]> since(long version) {
        Long first = commits.floorKey(version);
        return commits.tailMap(first == null ? 0 : first).values().stream()
                .map(Commit::state)
                .toList();
    }

    Collection<Commit> after(long version) {
        return commits.tailMap(version, false).values();
    }

    /**
     * Whether a drop after this version covers a key that the store had at any time from {@code oldest} to that
     * version. The store does not track which of several snapshots sees a key, nor whether an earlier drop has hidden
     * it.
     */
    boolean hasDroppedKeysOf(long oldest, long version) {
        List<Value[]> states =
                since(oldest).subList(0, since(oldest).size() - since(version).size() + 1);
        Set<Integer> hidden =
                droppedKeys(commits.headMap(version, true).values()).boxed().collect(Collectors.toSet());
        return droppedKeys(after(version))
                .anyMatch(key -> hidden.contains(key) || states.stream().anyMatch(state -> state[key] != null));
    }

    private static IntStream droppedKeys(Collection<Commit> some) {
        return some.stream()
                .flatMap(commit -> commit.effects.stream())
                .filter(Effect.Drop.class::isInstance)
                .flatMapToInt(drop -> IntStream.range(drop.first(), drop.end()));
    }

    /** The version up to which no crash may lose a write. */
    long durable() {
        return durable;
    }

    void durableUpTo(long version) {
        durable = Math.max(durable, version);
    }

    /** Forgets the writes that a crash has undone. */
    void truncateTo(long version) {
        assertNotNull(at(version));
        commits.tailMap(version, false).clear();
    }

    /** The latest time from which the clock was set back, or 0. */
    long latestMillis() {
        return latestMillis;
    }

    void clockSetBackFrom(long millis) {
        latestMillis = Math.max(latestMillis, millis);
        expiring.forEach(value -> value.lapsed |= value.isExpiredAt(millis));
        expiring.removeIf(value -> value.lapsed);
    }
}
