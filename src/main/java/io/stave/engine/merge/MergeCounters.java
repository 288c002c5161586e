package io.stave.engine.merge;

import io.stave.MergeReport;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.lock.Platform;
import io.stave.engine.segments.Segment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Totals over all rounds of a merge. */
final class MergeCounters {

    private long started = Platform.nanoTime();

    final List<Long> inputs = new ArrayList<>();
    final List<Long> outputs = new ArrayList<>();

    /** Inputs with a corrupt record. */
    final List<Long> damaged = new ArrayList<>();

    /** Inputs that could not be read. */
    final List<Long> unreadable = new ArrayList<>();

    /** Inputs of rounds that were not committed because they would have reclaimed nothing. */
    final List<Long> withoutGain = new ArrayList<>();

    /** Inputs and outputs of rounds that exceeded their budget and kept their dictionaries. */
    final Set<Long> notRecoded = new HashSet<>();

    private long bytesRead;
    private long bytesWritten;
    /** What finishing drops has added to the log meanwhile. */
    long bytesForDrops;

    long recordsCopied;
    long recordsDropped;
    long tombstonesKept;
    long tombstonesDropped;

    /** Restarts the timer, since the merge may have waited for another one. */
    void begin() {
        started = Platform.nanoTime();
    }

    void add(List<Segment> from, List<ListedSegment> to) {
        for (Segment input : from) {
            inputs.add(input.id());
            bytesRead += input.length();
        }
        for (ListedSegment output : to) {
            outputs.add(output.id());
            bytesWritten += output.length();
        }
    }

    /** The reduction in total segment size, in bytes. */
    long bytesReclaimed() {
        return bytesRead - bytesWritten - bytesForDrops;
    }

    MergeReport report() {
        return new MergeReport(
                Duration.ofNanos(Platform.nanoTime() - started),
                inputs,
                outputs,
                bytesRead,
                bytesWritten,
                bytesReclaimed(),
                recordsCopied,
                recordsDropped,
                tombstonesKept,
                tombstonesDropped,
                damaged,
                unreadable);
    }
}
