package io.stave.engine.query.range;

import io.stave.engine.format.hint.AbbreviatedKeys;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.hint.HintIterator;
import io.stave.engine.format.hint.SortedHint;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.query.range.SortedView.Member;
import io.stave.engine.read.ColdFileReader;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.PriorityQueue;
import java.util.SortedMap;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** Builds one {@link SortedView} by merging hints. A hint that is corrupt, or closed meanwhile, is left out. */
final class SortedViewBuilder {

    /** Intervals are as short as this bound allows, since a scan may seek in vain once per entry of an interval. */
    private static final int MAX_BYTES_PER_ENTRY = 2;

    private static final int MIN_CHUNK = 4 << 10;
    private static final int MAX_CHUNK = 4 << 20;

    /** Gives about 40 chunks with short keys, so that little of the last is wasted. */
    private static final int HINT_BYTES_PER_CHUNK_BYTE = 1024;

    private static final byte[] MIN_KEY = {};

    private final List<Member> members = new ArrayList<>();
    private final PriorityQueue<Input> inputs = new PriorityQueue<>();
    private final ViewIntervals table = new ViewIntervals();

    /** A run and its current key, truncated to the longest anchor. Truncation preserves the order. */
    private static final class Input implements Comparable<Input> {
        final Member member;
        final int run;
        final HintIterator entries;
        final byte[] key = new byte[ViewIntervals.MAX_ANCHOR];
        int length;
        long head;

        Input(Member member, int run, HintIterator entries) {
            this.member = member;
            this.run = run;
            this.entries = entries;
        }

        @Override
        public int compareTo(Input other) {
            return head != other.head
                    ? Long.compare(head, other.head)
                    : Arrays.compareUnsigned(key, 0, length, other.key, 0, other.length);
        }
    }

    /** Returns the view of hints, given by segment id, or {@link SortedView#NONE} if cancelled. */
    SortedView build(SortedMap<Long, SortedHint> hints, StoreDirectory memory, BooleanSupplier cancelled) {
        ColdFileReader cold = new ColdFileReader();
        int runs = 0;
        long bytes = 0;
        for (var entry : hints.entrySet()) {
            SortedHint hint = entry.getValue();
            Member member = new Member(entry.getKey(), new WeakReference<>(hint), runs);
            members.add(member);
            bytes += hint.length();
            for (int run = 0; run < hint.runs() && !cancelled.getAsBoolean(); run++) {
                advance(new Input(member, runs++, new HintIterator(hint, run, cold)), true);
            }
        }
        long chunk = Math.max(MIN_CHUNK + 2L * runs, Math.min(bytes / HINT_BYTES_PER_CHUNK_BYTE, MAX_CHUNK));
        try {
            merge(() -> memory.allocate(chunk), cancelled);
            if (!cancelled.getAsBoolean()) {
                return new SortedView(members, runs, table);
            }
        } catch (RuntimeException | Error e) {
            table.free();
            throw e;
        }
        table.free();
        return SortedView.NONE;
    }

    private void merge(Supplier<Mapping> newChunk, BooleanSupplier cancelled) {
        byte[] anchor = MIN_KEY;
        BitSet runs = new BitSet();
        long entries = 0;
        byte[] last = new byte[ViewIntervals.MAX_ANCHOR];
        int lastLength = 0;
        while (!inputs.isEmpty() && !cancelled.getAsBoolean()) {
            Input next = inputs.remove();
            if (ViewIntervals.size(anchor, runs) <= MAX_BYTES_PER_ENTRY * entries) {
                int differs = Arrays.mismatch(last, 0, lastLength, next.key, 0, next.length);
                if (differs >= 0) {
                    table.append(anchor, runs, newChunk);
                    anchor = Arrays.copyOf(next.key, differs + 1);
                    runs.clear();
                    entries = 0;
                }
            }
            runs.set(next.run);
            entries++;
            lastLength = next.length;
            System.arraycopy(next.key, 0, last, 0, lastLength);
            advance(next, false);
        }
        table.append(anchor, runs, newChunk);
    }

    private void advance(Input input, boolean first) {
        try {
            HintCursor entry = first ? input.entries.seek(MIN_KEY, null, false) : input.entries.next();
            if (entry != null) {
                input.length = Math.min(entry.keyLength(), input.key.length);
                entry.buffer().get(entry.keyPosition(), input.key, 0, input.length);
                input.head = AbbreviatedKeys.word(input.key, 0, input.length);
                inputs.add(input);
            }
        } catch (BadHintException e) {
            members.remove(input.member);
        }
    }
}
