package io.stave.cli.inspect;

import io.stave.cli.common.ByteEncoding;
import io.stave.cli.common.Json.OmitIfNull;
import io.stave.cli.common.ReportingCommand;
import io.stave.cli.common.StorePaths;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.TextTable;
import io.stave.cli.terminal.Units;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;

/** {@code stave manifest}: prints a store's MANIFEST. */
@Command(
        name = "manifest",
        header = "Print the MANIFEST, the list of a store's segments.",
        description = {
            "",
            "Reads no other file and takes no lock. The hash secret is never printed. Exits with 3 if the MANIFEST is"
                    + " damaged or missing.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave manifest my-store",
            "  stave manifest --json my-store | jq '.segments[].file'"
        })
public final class ManifestCommand extends ReportingCommand<ManifestCommand.Contents> {

    /**
     * The fields of a {@link Manifest}.
     *
     * @param changesFrom the version after which the change feed has every delete; null if unknown
     * @param epochs the number of opens in the history that validates resume tokens
     * @param drops the drops that the sealed segments begin and do not end; null if there are none
     */
    public record Contents(
            String storeId,
            long generation,
            long versionCeiling,
            long fileIdCeiling,
            List<String> origins,
            @Nullable Long changesFrom,
            int epochs,
            List<SegmentEntry> segments,
            @OmitIfNull @Nullable List<DropFindings> drops) {}

    /** The fields of a {@link ListedSegment}. */
    public record SegmentEntry(
            long id,
            String file,
            String storeId,
            String state,
            boolean damaged,
            boolean compressed,
            long length,
            String digest,
            long minVersion,
            long maxVersion) {}

    public ManifestCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected Contents find(ProgressReporter progress) throws IOException {
        boolean file = path().endsWith(ManifestFile.NAME) && Files.isRegularFile(path());
        try (StoreView view = StoreView.open(file ? StorePaths.directoryOf(path()) : store())) {
            Manifest manifest = view.manifest();
            return new Contents(
                    manifest.storeId().toString(),
                    manifest.generation(),
                    manifest.sequenceCeiling(),
                    manifest.segmentIdCeiling(),
                    manifest.origins().stream().map(Object::toString).toList(),
                    manifest.retention() == null ? null : manifest.retention().from(),
                    manifest.history().epochs().size(),
                    manifest.segments().stream().map(ManifestCommand::entry).toList(),
                    DropFindings.of(manifest.unfinishedDrops(), ByteEncoding.AUTO));
        }
    }

    private static SegmentEntry entry(ListedSegment listed) {
        HintFindings.SegmentRef ref = HintFindings.SegmentRef.of(listed);
        return new SegmentEntry(
                ref.id(),
                ref.file(),
                listed.storeId().toString(),
                ref.state(),
                listed.damaged(),
                listed.compression().isCompressed(),
                ref.length(),
                ref.digest(),
                ref.minVersion(),
                ref.maxVersion());
    }

    @Override
    protected void show(Contents found, ReportPrinter printer) {
        printer.heading(ManifestFile.NAME);
        printer.line("store", found.storeId());
        found.origins().forEach(origin -> printer.line("inherits from", origin));
        printer.line("generation", Units.count(found.generation()));
        printer.line(
                "ceilings", "version " + Units.count(found.versionCeiling()) + ", file id " + found.fileIdCeiling());
        Long from = found.changesFrom();
        printer.line(
                "change feed",
                (from == null ? "" : "complete after version " + Units.count(from) + ", ")
                        + Units.counted(found.epochs(), "epoch"));
        printer.heading(Units.counted(found.segments().size(), "segment"));
        TextTable table = new TextTable(">segment", "file", "state", ">bytes", "digest", "versions");
        for (SegmentEntry segment : found.segments()) {
            boolean sealed = segment.state().equals("sealed");
            table.row(
                    Long.toString(segment.id()),
                    segment.file(),
                    segment.state()
                            + (segment.compressed() ? ", zstd" : "")
                            + (segment.damaged() ? ", " + printer.style().bad("damaged") : ""),
                    sealed ? Units.count(segment.length()) : "",
                    sealed ? segment.digest() : "",
                    Units.count(segment.minVersion())
                            + (sealed ? " to " + Units.count(segment.maxVersion()) : " and later"));
        }
        printer.table(table);
        DropFindings.show(found.drops(), printer);
    }
}
