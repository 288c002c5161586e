package io.stave.cli.commands;

import io.stave.CorruptionException;
import io.stave.cli.common.CommandException;
import io.stave.cli.common.StoreCommand;
import io.stave.cli.inspect.StoreView;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.repair.HintRebuild;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code stave hint rebuild}: rebuilds hints from their segments. */
@Command(
        name = "rebuild",
        header = "Rebuild hints from their segments.",
        description = {
            "",
            "Rebuilds one hint, or those of all sealed segments, immediately. If a segment is damaged, its hint"
                    + " is left unchanged, the others are rebuilt, and the exit code is 3. Takes the store's lock, and"
                    + " exits with 4 if another process has the store open for writing. A writer repairs hints in the"
                    + " background only if they were damaged before it opened the store, so restart it and let it run for a few minutes.",
            ""
        },
        footer = {"", "Examples:", "  stave hint rebuild my-store 7", "  stave hint rebuild my-store"})
public final class HintRebuildCommand extends StoreCommand {

    @Parameters(index = "1", arity = "0..1", paramLabel = "SEGMENT", description = SEGMENT)
    private @Nullable String segment;

    public HintRebuildCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected int run(ProgressReporter progress) throws IOException {
        rejectStandaloneFile(segment);
        int exitCode = ExitCode.OK;
        try (HintRebuild rebuild = HintRebuild.open(store())) {
            for (long id : ids(segmentName(segment))) {
                String hint = HintFile.name(id);
                progress.begin("rebuilding " + hint);
                try {
                    rebuild.rebuild(id);
                    progress.close();
                    terminal.out().println("rebuilt " + hint + ", " + Units.bytes(Files.size(store().resolve(hint))));
                } catch (CorruptionException damage) {
                    progress.close();
                    terminal.err()
                            .println(terminal.errStyle().bad("stave: ")
                                    + Text.safe(hint + " is unchanged: " + damage.getMessage()));
                    exitCode = ExitCode.CORRUPTION;
                }
            }
        }
        return exitCode;
    }

    private List<Long> ids(@Nullable String name) throws IOException {
        List<Long> ids = new ArrayList<>();
        try (StoreView view = StoreView.open(store())) {
            List<ListedSegment> chosen = name == null ? view.manifest().segments() : List.of(view.segment(name));
            for (ListedSegment listed : chosen) {
                if (listed.isSealed()) {
                    ids.add(listed.id());
                } else if (name != null) {
                    throw new CommandException(
                            ExitCode.FAILED,
                            SegmentNames.segment(listed.id()) + " is active: it gets a hint when it is sealed");
                }
            }
        }
        return ids;
    }
}
