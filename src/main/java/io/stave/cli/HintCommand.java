package io.stave.cli;

import io.stave.cli.commands.HintRebuildCommand;
import io.stave.cli.common.CommandGroup;
import io.stave.cli.inspect.HintDiffCommand;
import io.stave.cli.inspect.HintDumpCommand;
import io.stave.cli.inspect.HintFindCommand;
import io.stave.cli.inspect.HintShowCommand;
import io.stave.cli.inspect.HintVerifyCommand;
import picocli.CommandLine.Command;

/** {@code stave hint}: the subcommands for hint files. */
@Command(
        name = "hint",
        header = "Inspect and rebuild hints, the index files of segments.",
        synopsisSubcommandLabel = "COMMAND",
        commandListHeading = "%nCommands:%n",
        subcommands = {
            HintShowCommand.class,
            HintFindCommand.class,
            HintDumpCommand.class,
            HintVerifyCommand.class,
            HintDiffCommand.class,
            HintRebuildCommand.class
        },
        description = {
            "",
            "Each sealed segment has a hint file, which lists its keys, so that opening the store need"
                    + " not read the segment. A damaged or missing hint costs time, never data: it can be rebuilt"
                    + " from its segment.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave hint verify my-store",
            "  stave hint show my-store 7",
            "  stave hint find my-store user/42"
        })
public final class HintCommand extends CommandGroup {}
