package io.stave.engine.merge;

import io.stave.MergeReport;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.segments.Segment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Totals over all rounds of a merge. */
final class MergeCounters {

    private long started = System.nanoTime();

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
    private long recordsCopied;
    private long recordsDropped;
    private long tombstonesKept;
    private long tombstonesDropped;

    /** Restarts the timer, since the merge may have waited for another one. */
    void begin() {
        started = System.nanoTime();
    }

    void add(MergeJob round, List<Segment> from) {
        for (Segment input : from) {
            inputs.add(input.id());
            bytesRead += input.length();
        }
        for (ListedSegment output : round.outputs()) {
            outputs.add(output.id());
            bytesWritten += output.length();
        }
        recordsCopied += round.recordsCopied();
        recordsDropped += round.recordsDropped();
        tombstonesKept += round.tombstonesKept();
        tombstonesDropped += round.tombstonesDropped();
    }

    /** The reduction in total segment size, in bytes. */
    long bytesReclaimed() {
        return bytesRead - bytesWritten;
    }

    /** The time since the merge began. */
    long nanos() {
        return System.nanoTime() - started;
    }

    MergeReport report() {
        return new MergeReport(
                Duration.ofNanos(nanos()),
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
