package io.stave.cli.inspect;

import io.stave.cli.terminal.Terminal;
import picocli.CommandLine.Command;

/** {@code stave segment verify}: checks the checksums of segments. */
@Command(
        name = "verify",
        header = "Verify the checksums of segments.",
        description = {
            "",
            "Reads one segment, or all: every record, and for sealed segments the length and the checksum"
                    + " in the MANIFEST. The end of the active segment may be a write in progress, which is not"
                    + " damage. Exits with 3 if anything is damaged.",
            ""
        },
        footer = {"", "Examples:", "  stave segment verify my-store", "  stave segment verify --json my-store 7"})
public final class SegmentVerifyCommand extends PartVerifyCommand {

    public SegmentVerifyCommand(Terminal terminal) {
        super(terminal, true);
    }
}
