package io.stave.engine.format.segment;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * The drops that a stretch of the log begins and ends. One that it both begins and ends takes no memory. Not
 * thread-safe.
 */
public final class DropChanges {

    private final Map<Long, Drop> begun = new TreeMap<>();
    private final Set<Long> ended = new HashSet<>();
    private long records;

    /** Adds a record that begins or ends a drop, and has this place in a segment. */
    public void add(ByteBuffer record, int at, long segmentId, long offset) {
        records++;
        if (RecordFormat.kind(record, at) == RecordKind.DROP) {
            Drop drop = Drop.decode(record, at, segmentId, offset);
            begun.put(drop.sequence(), drop);
        } else {
            end(record.getLong(at + RecordFormat.HEADER_LENGTH));
        }
    }

    /** Adds the changes of the next stretch. */
    public void addAll(DropChanges later) {
        records += later.records;
        begun.putAll(later.begun);
        later.ended.forEach(this::end);
    }

    private void end(long sequence) {
        if (begun.remove(sequence) == null) {
            ended.add(sequence);
        }
    }

    /** The number of records that were added. */
    public long records() {
        return records;
    }

    /** The drops that have begun and not ended, oldest first. */
    public Collection<Drop> begun() {
        return begun.values();
    }

    /** Whether a drop from before this stretch has ended. */
    public boolean endsAny() {
        return !ended.isEmpty();
    }

    /** Returns these earlier drops without those that have ended. */
    public List<Drop> unended(List<Drop> earlier) {
        List<Drop> left = new ArrayList<>(earlier);
        left.removeIf(drop -> ended.contains(drop.sequence()));
        return left;
    }

    /** Returns the unfinished drops after this stretch, given those before it. Both lists are oldest first. */
    public List<Drop> applyTo(List<Drop> earlier) {
        List<Drop> now = unended(earlier);
        now.addAll(begun());
        return now;
    }

    @Override
    public String toString() {
        return "begun " + begun.keySet() + ", ended " + ended;
    }
}
