package io.stave.cli.data;

import com.fasterxml.jackson.core.JsonGenerator;
import io.stave.BlobReader;
import io.stave.ReadOnlyStave;
import io.stave.cli.common.ByteEncoding;
import io.stave.cli.common.CommandException;
import io.stave.cli.common.Json;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import java.io.IOException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code stave get}: prints the value of a key. */
@Command(
        name = "get",
        header = "Print the value of a key.",
        description = {
            "",
            "Writes exactly the bytes of the value to a file or a pipe, unless an encoding or --value-type is given. On a terminal it shows text where"
                    + " the value is readable, else hexadecimal digits. Takes no lock; if another process has the"
                    + " store open for writing, its latest writes may not be visible yet. Exits with 1 if the key"
                    + " does not exist.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave get my-store planet",
            "  stave get my-store 0x00ff > value.bin   a two-byte key, in hexadecimal",
            "  stave get --json my-store planet        with version and expiry",
            "  stave get --space=jobs --key-type=long my-store 42"
        })
public final class GetCommand extends KeyCommand {

    @Option(names = "--json", description = "Print JSON: key, value, version and expiry.")
    private boolean json;

    @Option(names = "--raw", description = "Write exactly the bytes of the value, even to a terminal.")
    private boolean raw;

    public GetCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected int run(ProgressReporter progress) throws IOException {
        byte[] key = key();
        try (ReadOnlyStave store = openReportingDamage(progress);
                BlobReader value = LargeValues.open(store, key)) {
            progress.close();
            if (value == null) {
                rejectServerStore(store);
                throw new CommandException(
                        ExitCode.FAILED, "key not found: " + keys.describeMissing(keyArgument(), store));
            }
            if (json) {
                printJson(keys.space().relative(key), value);
            } else if (!LargeValues.isLarge(value.size())) {
                print(value.stream().readAllBytes());
            } else {
                printLarge(value);
            }
        }
        values.reportMismatches(terminal);
        return ExitCode.OK;
    }

    private void printLarge(BlobReader value) throws IOException {
        if (!raw && (!values.isDefault() || terminal.interactive())) {
            throw new CommandException(
                    ExitCode.FAILED,
                    "the value is " + Units.bytes(value.size())
                            + ", too large to display: redirect the raw bytes to a file, or use --raw");
        }
        LargeValues.copy(value.stream(), terminal.bytesOut());
    }

    private void print(byte[] value) {
        boolean asked = !values.isDefault();
        if (raw || (!asked && !terminal.interactive())) {
            terminal.out().write(value, 0, value.length);
            terminal.out().flush();
            return;
        }
        String text = asked ? null : ByteEncoding.text(value);
        terminal.out().println(text != null && readable(text) ? text.stripTrailing() : values.show(value));
    }

    /** Multi-line text counts as readable here, although it cannot be passed back as an argument. */
    private static boolean readable(String text) {
        return text.indexOf('\r') < 0
                && text.lines().allMatch(line -> Text.safe(line).equals(line));
    }

    private void printJson(byte[] key, BlobReader value) throws IOException {
        boolean large = LargeValues.isLarge(value.size());
        try (JsonGenerator out = Json.FACTORY.createGenerator(large ? terminal.bytesOut() : terminal.out())) {
            out.writeStartObject();
            out.writeNumberField("schema", Json.SCHEMA);
            if (large) {
                EntryJson.writeLarge(out, key, value.stream(), value.expiry());
            } else {
                byte[] bytes = value.stream().readAllBytes();
                EntryJson.write(out, key, bytes, value.expiry());
                if (values.isTyped()) {
                    out.writeStringField("typedValue", values.show(bytes));
                }
            }
            if (keys.isTyped()) {
                out.writeStringField("typedKey", keys.show(key));
            }
            out.writeNumberField("version", value.version());
            out.writeEndObject();
            out.writeRaw('\n');
        }
    }
}
