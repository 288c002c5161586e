package io.stave.crash.check;

import io.stave.Stave;
import io.stave.crash.check.Call.Kind;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Checks a recorded history for per-key linearizability: there must be an order of all calls, each taking effect
 * between its start and its end, that produces the recorded results. A call whose process died before it returned took
 * effect by then, or never.
 *
 * <p>In general this requires a search. Here versions give the order of writes, so it remains only to check that this
 * order agrees with real time and with all reads. A write is <em>established</em> once it has been acknowledged or
 * read. From then on no process may observe anything older, even after a crash.
 *
 * <p>Limitation: writes that were neither acknowledged nor read cannot be placed in the order. Such a delete may be the
 * reason that a key is absent.
 */
public final class Linearizability {

    /** A write with a known version, and the time by which it had taken effect. */
    private static final class Write {
        final Call call;
        final long version;
        long established;

        /** The latest start time of a call that observed it. */
        long shown;

        Write(Call call, long version) {
            this.call = call;
            this.version = version;
            this.established = call.end();
            this.shown = call.start();
        }
    }

    /** For each point in time, the version below which none may be read or assigned any more. */
    private static final class Floor {
        private final long[] times;
        private final long[] versions;

        Floor(Collection<Write> writes) {
            List<Write> sorted = new ArrayList<>(writes);
            sorted.sort(Comparator.comparingLong(write -> write.established));
            times = new long[sorted.size()];
            versions = new long[sorted.size()];
            long highest = Stave.NO_VERSION;
            for (int i = 0; i < times.length; i++) {
                highest = Math.max(highest, sorted.get(i).version);
                times[i] = sorted.get(i).established;
                versions[i] = highest;
            }
        }

        /** The largest version established before {@code time}; 0 if there is none. */
        long before(long time) {
            int at = Arrays.binarySearch(times, time);
            int first = at < 0 ? -at - 1 : at;
            while (first > 0 && times[first - 1] == time) {
                first--;
            }
            return first == 0 ? Stave.NO_VERSION : versions[first - 1];
        }
    }

    private final List<String> violations = new ArrayList<>();

    private Linearizability() {}

    /** Returns descriptions of a history's violations, if any. */
    public static List<String> violations(Collection<Call> calls) {
        Linearizability checker = new Linearizability();
        Map<Integer, List<Call>> byKey = new TreeMap<>();
        for (Call call : calls) {
            byKey.computeIfAbsent(call.key(), key -> new ArrayList<>()).add(call);
        }
        List<Write> all = new ArrayList<>();
        byKey.values().forEach(ofKey -> all.addAll(checker.checkKey(ofKey)));
        checker.checkOrder(all);
        return checker.violations;
    }

    /** Checks the calls on one key, and returns its writes with known versions. */
    private Collection<Write> checkKey(List<Call> calls) {
        TreeMap<Long, Write> writes = writes(calls);
        List<Call> lost = calls.stream()
                .filter(call -> call.kind().writes() && !call.completed())
                .toList();
        Floor floor = new Floor(writes.values());
        for (Call call : calls) {
            if (!call.completed()) {
                continue;
            }
            if (call.kind() == Kind.GET && call.version() != Stave.NO_VERSION) {
                checkRead(call, writes, floor);
            } else if (call.kind() == Kind.GET || (call.kind() == Kind.DELETE && call.version() == Stave.NO_VERSION)) {
                checkAbsent(call, writes, lost, floor);
            } else if (call.kind().conditional() && call.wrote()) {
                checkConditionMet(call, writes, lost);
            } else if (call.kind().conditional()) {
                checkConditionFailed(call, writes, lost, floor);
            }
        }
        return writes.values();
    }

    private TreeMap<Long, Write> writes(List<Call> calls) {
        TreeMap<Long, Write> writes = new TreeMap<>();
        Map<Long, Call> lost = new HashMap<>();
        for (Call call : calls) {
            if (call.wrote() && writes.put(call.version(), new Write(call, call.version())) != null) {
                violate(call, "was assigned the same version as another write");
            } else if (call.kind().writes() && !call.completed()) {
                lost.put(call.id(), call);
            }
        }
        for (Call call : calls) {
            if (call.kind() == Kind.GET && call.completed() && call.version() != Stave.NO_VERSION) {
                Call writer = lost.get(call.value());
                if (writer != null && !writer.kind().deletes()) {
                    writes.putIfAbsent(call.version(), new Write(writer, call.version()));
                }
                Write shown = writes.get(call.version());
                if (shown != null) {
                    shown.established = Math.min(shown.established, call.end());
                    shown.shown = Math.max(shown.shown, call.start());
                }
            }
        }
        return writes;
    }

    private void checkRead(Call read, TreeMap<Long, Write> writes, Floor floor) {
        Write shown = writes.get(read.version());
        if (shown == null || shown.call.kind().deletes() || shown.call.id() != read.value()) {
            violate(
                    read,
                    "read a value that was never written; that version belongs to "
                            + (shown == null ? "nothing" : shown.call));
        } else if (shown.call.start() > read.end()) {
            violate(read, "read a value that was written later, by " + shown.call);
        } else if (floor.before(read.start()) > read.version()) {
            violate(read, "read a stale value, already replaced by " + writes.get(floor.before(read.start())).call);
        }
    }

    /** Checks that the key was absent at some point during the call. */
    private void checkAbsent(Call call, TreeMap<Long, Write> writes, List<Call> lost, Floor floor) {
        long latest = floor.before(call.start());
        if (latest == Stave.NO_VERSION || writes.get(latest).call.kind().deletes()) {
            return;
        }
        boolean deleted = writes.tailMap(latest, false).values().stream()
                .anyMatch(write -> write.call.kind().deletes() && write.call.start() < call.end());
        if (!deleted && !mayFollow(writes.get(latest), lost, call, true)) {
            violate(call, "found the key absent despite " + writes.get(latest).call);
        }
    }

    /**
     * Whether an unacknowledged delete (or put, if not {@code deletes}) may have taken effect between a write and a
     * call.
     */
    private static boolean mayFollow(@Nullable Write write, List<Call> lost, Call call, boolean deletes) {
        return lost.stream()
                .anyMatch(other -> other.kind().deletes() == deletes
                        && other.start() < call.end()
                        && (write == null || other.end() > write.shown));
    }

    /** Checks that the preceding write was the expected one. */
    private void checkConditionMet(Call call, TreeMap<Long, Write> writes, List<Call> lost) {
        Map.Entry<Long, Write> entry = writes.lowerEntry(call.version());
        Write before = entry == null ? null : entry.getValue();
        boolean absent = before == null || before.call.kind().deletes();
        boolean met;
        if (call.expected() == Stave.NO_VERSION) {
            met = absent || mayFollow(before, lost, call, true);
        } else if (writes.containsKey(call.expected())) {
            met = !absent && before.version == call.expected();
        } else {
            // The expected version belongs to a put that was neither acknowledged nor read.
            met = call.expected() > (before == null ? 0 : before.version)
                    && call.expected() < call.version()
                    && mayFollow(before, lost, call, false);
        }
        if (!met) {
            violate(call, "was applied although the preceding write was " + (before == null ? "nothing" : before.call));
        }
    }

    /** Checks that the key did not have the expected version at some point during the call. */
    private void checkConditionFailed(Call call, TreeMap<Long, Write> writes, List<Call> lost, Floor floor) {
        Write latest = writes.get(floor.before(call.start()));
        boolean absent = latest == null || latest.call.kind().deletes();
        boolean asExpected = call.expected() == Stave.NO_VERSION
                ? absent
                : latest != null && !absent && latest.version == call.expected();
        boolean changed = writes.tailMap(floor.before(call.start()), false).values().stream()
                        .anyMatch(write -> write.call.start() < call.end())
                || mayFollow(latest, lost, call, true)
                || mayFollow(latest, lost, call, false);
        if (asExpected && !changed) {
            violate(call, "was rejected although its condition held throughout");
        }
    }

    /** A write that begins after another has taken effect must get a higher version, on any key (I3). */
    private void checkOrder(List<Write> all) {
        Floor floor = new Floor(all);
        for (Write write : all) {
            if (floor.before(write.call.start()) >= write.version) {
                violate(
                        write.call,
                        "was assigned version " + write.version + ", when version " + floor.before(write.call.start())
                                + " already existed");
            }
        }
    }

    private void violate(Call call, String what) {
        violations.add(call + " " + what);
    }
}
