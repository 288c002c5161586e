package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.service.ChildShard;
import io.stave.server.service.ClearCommand;
import io.stave.server.service.Command;
import io.stave.server.service.KeyState;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A log entry of a simulated group, together with the replica state after applying it. Each entry links to its
 * predecessor, so logs share their common prefix.
 */
final class SimulatedEntry {

    /** A group's configuration. */
    record Members(List<PeerId> voters, List<PeerId> learners) {

        static final Members NONE = new Members(List.of(), List.of());

        List<PeerId> all() {
            if (learners.isEmpty()) {
                return voters;
            }
            List<PeerId> all = new ArrayList<>(voters);
            all.addAll(learners);
            return all;
        }

        Members with(PeerId peer, boolean votes) {
            List<PeerId> more = Stream.concat((votes ? voters : learners).stream(), Stream.of(peer))
                    .toList();
            return votes ? new Members(more, learners) : new Members(voters, more);
        }

        Members without(PeerId peer) {
            return new Members(
                    voters.stream().filter(one -> !one.equals(peer)).toList(),
                    learners.stream().filter(one -> !one.equals(peer)).toList());
        }
    }

    /** The service's internal records in a group, as produced by its commands. */
    static final class Records {
        private final Map<NamespacedKey, Value> all;
        private @Nullable Regions regions;
        private @Nullable ShardMap map;
        private @Nullable List<ChildShard> children;

        Records(Map<NamespacedKey, Value> all) {
            this.all = all;
        }

        Regions regions() {
            if (regions == null) {
                Value record = all.get(Regions.KEY);
                regions = record == null ? Regions.NONE : Regions.decode(record);
            }
            return regions;
        }

        ShardMap map() {
            if (map == null) {
                Value record = all.get(ShardMap.KEY);
                map = record == null ? ShardMap.UNSHARDED : ShardMap.decode(record.bytes(), record.version());
            }
            return map;
        }

        int featureVersion() {
            return FeatureVersionPlanner.read(all::get);
        }

        Slots slots() {
            return Slots.of(all.get(Slots.KEY));
        }

        /** The child shards still to be created from this group's data. */
        List<ChildShard> children() {
            if (children == null) {
                byte[] prefix = NamespacedKey.clusterRecord(ChildShard.PREFIX).stored();
                List<ChildShard> found = new ArrayList<>();
                all.forEach((key, record) -> {
                    String name = new String(key.stored(), StandardCharsets.ISO_8859_1);
                    String start = new String(prefix, StandardCharsets.ISO_8859_1);
                    if (name.startsWith(start)) {
                        found.add(ChildShard.decode(Integer.parseInt(name.substring(start.length())), record));
                    }
                });
                found.sort((one, other) -> Integer.compare(one.group(), other.group()));
                children = List.copyOf(found);
            }
            return children;
        }
    }

    /** The changes made by the commands of one entry. */
    private static final class Writes extends KeyState {
        private final Map<NamespacedKey, Value> all;
        private final long index;
        private final long time;

        Writes(Map<NamespacedKey, Value> all, long index, long time) {
            this.all = all;
            this.index = index;
            this.time = time;
        }

        @Override
        public long now() {
            return time;
        }

        @Override
        public @Nullable Value get(NamespacedKey key) {
            return all.get(key);
        }

        @Override
        public boolean has(NamespacedKey key) {
            return all.containsKey(key);
        }

        @Override
        public Write put(NamespacedKey key, Value value) {
            Write write = new Write(key, value);
            write.setVersion(index);
            all.put(key, value);
            return write;
        }

        @Override
        public Write delete(NamespacedKey key) {
            Write write = new Write(key, null);
            write.setVersion(index);
            all.remove(key);
            return write;
        }

        @Override
        public Result execute(ClearCommand command) {
            throw new UnsupportedOperationException("not used by any step");
        }

        @Override
        public void onMissedDelete(NamespacedKey key) {}

        @Override
        public long lastWrite(NamespacedKey key, long behind) {
            return 0;
        }

        @Override
        public Write noteWrite(NamespacedKey key, long when) {
            throw new UnsupportedOperationException("not used by any step");
        }
    }

    final @Nullable SimulatedEntry before;
    final long index;
    final long term;
    final Members members;
    final Records records;

    /** The outcome of the entry's transaction, or null if it has none. */
    final @Nullable Outcome outcome;

    private SimulatedEntry(
            @Nullable SimulatedEntry before,
            long index,
            long term,
            Members members,
            Records records,
            @Nullable Outcome outcome) {
        this.before = before;
        this.index = index;
        this.term = term;
        this.members = members;
        this.records = records;
        this.outcome = outcome;
    }

    /** Creates a group's first entry. */
    static SimulatedEntry first(long index, Members members, Map<NamespacedKey, Value> records) {
        return new SimulatedEntry(null, index, 1, members, new Records(records), null);
    }

    /** Creates the next entry: a configuration change, or the no-op that starts a term. */
    SimulatedEntry next(long nextTerm, Members next) {
        return new SimulatedEntry(this, index + 1, nextTerm, next, records, null);
    }

    /** Creates an entry that stands for {@code writes} client writes. */
    SimulatedEntry next(long nextTerm, long writes) {
        return new SimulatedEntry(this, index + writes, nextTerm, members, records, null);
    }

    SimulatedEntry next(long nextTerm, ServiceTransaction transaction, long time) {
        Map<NamespacedKey, Value> changed = new HashMap<>(records.all);
        Writes writes = new Writes(changed, index + 1, time);
        List<Result> results = new ArrayList<>();
        for (Command command : transaction.commands()) {
            results.add(command.apply(writes));
        }
        return new SimulatedEntry(
                this, index + 1, nextTerm, members, new Records(changed), new Outcome(true, -1, results));
    }

    /** Whether the log that ends with this entry contains {@code other}. */
    boolean has(SimulatedEntry other) {
        SimulatedEntry one = this;
        while (one != null && one.index > other.index) {
            one = one.before;
        }
        return one == other;
    }

    /** Raft's election rule: whether this log is at least as up to date as the other. */
    boolean isAsNewAs(SimulatedEntry other) {
        return term > other.term || term == other.term && index >= other.index;
    }
}
