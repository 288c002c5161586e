package io.stave.cli.inspect;

import io.stave.cli.terminal.Terminal;
import picocli.CommandLine.Command;

/** {@code stave hint verify}: checks hints against their segments. */
@Command(
        name = "verify",
        header = "Verify hints against their segments.",
        description = {
            "",
            "Checks the checksums, the Bloom filter and the index of each hint, and compares every entry with the"
                    + " segment. Names the keys that damage affects."
                    + " A file outside a store has no segment to compare with, so only its structure and checksums"
                    + " are checked. Exits with 3 if a hint is damaged; a missing hint is not damage.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave hint verify my-store",
            "  stave hint verify --json my-store 7 8",
            "  stave hint verify copied.hint hints/damaged"
        })
public final class HintVerifyCommand extends PartVerifyCommand {

    public HintVerifyCommand(Terminal terminal) {
        super(terminal, false);
    }
}
