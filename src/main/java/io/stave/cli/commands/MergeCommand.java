package io.stave.cli.commands;

import io.stave.MergePlan;
import io.stave.MergeReport;
import io.stave.ReadOnlyStave;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.cli.common.CompressionOption;
import io.stave.cli.common.ReportingCommand;
import io.stave.cli.inspect.BlobFindings;
import io.stave.cli.terminal.Bars;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.TextTable;
import io.stave.cli.terminal.Units;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.segments.StoreFiles;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code stave merge}: reclaims the space used by garbage, or reports how much could be reclaimed. */
@Command(
        name = "merge",
        header = "Reclaim disk space from overwritten, deleted and expired data.",
        description = {
            "",
            "Copies the live records out of every segment that contains garbage, then deletes the"
                    + " segment (other stores call this compaction). A store that is open for writing merges in the background once 23%% of its sealed segments is garbage; this command removes all garbage. Takes the store's lock, and exits with 4 if another process has the store open for writing. --dry-run takes no lock.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave merge --dry-run my-store",
            "  stave merge my-store",
            "  stave merge --compression=zstd my-store"
        })
public final class MergeCommand extends ReportingCommand<MergeCommand.Outcome> {

    private static final int BAR_WIDTH = 24;

    @Option(names = "--dry-run", description = "Show what a merge would free, and change nothing.")
    private boolean dryRun;

    private int unfinishedDrops;

    @Mixin
    private final CompressionOption compression = new CompressionOption();

    public MergeCommand(Terminal terminal) {
        super(terminal);
    }

    /**
     * The result of a merge or a dry run.
     *
     * @param plan what a merge would do; null unless this is a dry run
     * @param done what the merge did; null for a dry run
     */
    public record Outcome(
            @Nullable MergePlan plan, @Nullable MergeReport done) implements HasExitCode {

        @Override
        public int exitCode() {
            if (done == null) {
                return ExitCode.OK;
            }
            if (!done.damagedSegments().isEmpty()) {
                return ExitCode.CORRUPTION;
            }
            return done.unreadableSegments().isEmpty() ? ExitCode.OK : ExitCode.FAILED;
        }
    }

    @Override
    protected Outcome find(ProgressReporter progress) {
        if (dryRun) {
            if (compression.selected() != null) {
                throw usage("--dry-run cannot predict the effect of --compression");
            }
            try (ReadOnlyStave store = openReadOnly(progress)) {
                progress.begin("looking for expired and dropped entries");
                unfinishedDrops = store.peekStats().unfinishedDrops();
                return new Outcome(store.planMerge(), null);
            }
        }
        try (Stave store = openForMaintenance(compression.storeOptions(), progress)) {
            progress.begin("merging");
            return new Outcome(null, store.merge());
        }
    }

    @Override
    protected void show(Outcome outcome, ReportPrinter printer) {
        if (outcome.plan() != null) {
            show(outcome.plan(), printer);
        }
        if (unfinishedDrops > 0) {
            printer.line("The garbage includes the keys of " + Units.counted(unfinishedDrops, "unfinished drop") + ".");
        }
        if (outcome.plan() != null && hasBlobs()) {
            printer.line(BlobFindings.NOT_IN_PLAN);
        }
        if (outcome.done() != null) {
            show(outcome.done(), printer);
        }
    }

    private boolean hasBlobs() {
        String[] blobs = store().toFile().list((directory, name) -> StoreFiles.kindOf(name) == StoreFiles.Kind.BLOB);
        return blobs != null && blobs.length > 0;
    }

    private static void show(MergePlan plan, ReportPrinter printer) {
        Style style = printer.style();
        if (plan.isEmpty()) {
            printer.line("nothing to free: a merge would change nothing");
        } else {
            printer.line("a merge would free " + style.bold(Units.bytes(plan.reclaimableBytes())) + ", and copy "
                    + Units.bytes(plan.liveBytes()));
        }
        TextTable table = new TextTable(">segment", "live and garbage", ">bytes", ">live", ">garbage", ">tombstones");
        long scale =
                plan.inputs().stream().mapToLong(SegmentStats::length).max().orElse(1);
        for (SegmentStats input : plan.inputs()) {
            long dead = input.deadBytes() + input.tombstoneBytes();
            table.row(
                    Long.toString(input.id()),
                    Bars.parts(input.liveBytes(), dead, scale, BAR_WIDTH, style),
                    Units.bytes(input.length()),
                    Units.bytes(input.liveBytes()),
                    Units.bytes(input.deadBytes()),
                    Units.bytes(input.tombstoneBytes()));
        }
        printer.table(table);
        for (MergePlan.Exclusion exclusion : plan.excluded()) {
            printer.line(style.dim(exclusion.fileName() + " is skipped: " + exclusion.reason()));
        }
    }

    private static void show(MergeReport done, ReportPrinter printer) {
        Style style = printer.style();
        if (done.isEmpty()) {
            printer.line("there was nothing to free");
        } else {
            printer.line(style.good(style.tick()) + (done.bytesReclaimed() < 0 ? " grew by " : " freed ")
                    + style.bold(Units.bytes(Math.abs(done.bytesReclaimed()))) + " in "
                    + Units.duration(done.duration()));
            printer.line(Units.counted(done.inputs().size(), "segment") + " read, "
                    + Units.counted(done.outputs().size(), "segment") + " written; "
                    + Units.counted(done.recordsCopied(), "record") + " copied, "
                    + Units.count(done.recordsDropped()) + " dropped; "
                    + Units.counted(done.tombstonesKept(), "tombstone") + " kept, "
                    + Units.count(done.tombstonesDropped()) + " dropped");
        }
        for (long id : done.damagedSegments()) {
            printer.line(style.bad(style.cross()) + " " + SegmentNames.segment(id)
                    + " is damaged and was not merged: see 'stave segment verify' and 'stave repair'");
        }
        for (long id : done.unreadableSegments()) {
            printer.line(style.bad(style.cross()) + " " + SegmentNames.segment(id)
                    + " could not be read and was not merged");
        }
    }
}
