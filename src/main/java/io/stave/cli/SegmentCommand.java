package io.stave.cli;

import io.stave.cli.common.CommandGroup;
import io.stave.cli.inspect.SegmentDumpCommand;
import io.stave.cli.inspect.SegmentShowCommand;
import io.stave.cli.inspect.SegmentVerifyCommand;
import picocli.CommandLine.Command;

/** {@code stave segment}: the subcommands for segment files. */
@Command(
        name = "segment",
        header = "Inspect segments, the files that hold the records.",
        synopsisSubcommandLabel = "COMMAND",
        commandListHeading = "%nCommands:%n",
        subcommands = {SegmentShowCommand.class, SegmentDumpCommand.class, SegmentVerifyCommand.class},
        footer = {"", "Examples:", "  stave segment verify my-store", "  stave segment dump my-store 7 | less"})
public final class SegmentCommand extends CommandGroup {}
