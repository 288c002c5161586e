package io.stave.cli.data;

import com.fasterxml.jackson.core.JsonGenerator;
import io.stave.BlobReader;
import io.stave.CorruptionException;
import io.stave.ReadOnlyStave;
import io.stave.StoredRecord;
import io.stave.cli.common.CommandException;
import io.stave.cli.common.Json;
import io.stave.cli.common.ReportingVisitor;
import io.stave.cli.common.SpaceOption;
import io.stave.cli.common.StoreCommand;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code stave export}: writes all entries as JSON Lines. */
@Command(
        name = "export",
        header = "Write all entries as JSON, one per line.",
        description = {
            "",
            "Writes keys and values as text if they are UTF-8, else in base64 as 'key64' and 'value64',"
                    + " and 'expires' for entries that expire. Values of more than 16 MiB are always in base64;"
                    + " versions are not exported. The last line is the number of entries, so that"
                    + " 'stave import' can detect truncation. The export is a point-in-time snapshot,"
                    + " even while another process writes; it fails if a value of more than 16 MiB is"
                    + " replaced meanwhile. Damaged records are reported on standard error and skipped; the exit"
                    + " code is then 3.",
            "",
            "With --space, writes only that key space, with keys relative to it, but still reads the whole store.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave export my-store > my-store.jsonl",
            "  stave export my-store | gzip > my-store.jsonl.gz",
            "  stave export --space=users my-store users.jsonl",
            "  stave export my-store | jq -r 'select(.key != null) | .key'"
        })
public final class ExportCommand extends StoreCommand {

    private static final int BUFFER_SIZE = 1 << 16;

    /** The format name in the header line. */
    static final String FORMAT = "stave-export";

    /** The file name that means standard input or output. */
    static final Path STANDARD_STREAM = Path.of("-");

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "FILE",
            description = "The file to write. Default, or '-': standard output.")
    private @Nullable Path file;

    @Mixin
    private final SpaceOption space = new SpaceOption();

    public ExportCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected int run(ProgressReporter progress) throws IOException {
        try (ReadOnlyStave store = openReadOnly(progress);
                OutputStream out = open();
                JsonGenerator json = Json.FACTORY.createGenerator(out)) {
            json.setRootValueSeparator(null);
            progress.begin("exporting");
            ExportVisitor writing = new ExportVisitor(store, json, progress);
            writing.line(() -> {
                json.writeNumberField("schema", Json.SCHEMA);
                json.writeStringField("format", FORMAT);
                if (space.isSelected()) {
                    json.writeStringField("space", space.name());
                }
            });
            store.walk(writing);
            writing.line(() -> json.writeNumberField("entries", writing.entries));
            return writing.exitCode();
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    private OutputStream open() throws IOException {
        // The JSON generator's buffer is small, and standard output flushes on every write.
        boolean standard = file == null || file.equals(STANDARD_STREAM);
        return new BufferedOutputStream(standard ? terminal.bytesOut() : Files.newOutputStream(file), BUFFER_SIZE);
    }

    private interface Fields {
        void write() throws IOException;
    }

    /** Writes the live records. */
    private final class ExportVisitor extends ReportingVisitor {
        private final ReadOnlyStave store;
        private final JsonGenerator json;
        private final ProgressReporter progress;
        private final long total;
        private long done;
        private long entries;

        ExportVisitor(ReadOnlyStave store, JsonGenerator json, ProgressReporter progress) {
            super(terminal);
            this.store = store;
            this.json = json;
            this.progress = progress;
            this.total = store.stats().space().diskBytes();
        }

        /** Writes one JSON object on its own line. */
        void line(Fields fields) throws IOException {
            json.writeStartObject();
            fields.write();
            json.writeEndObject();
            json.writeRaw('\n');
        }

        @Override
        public void record(StoredRecord record) {
            done += record.length();
            progress.at(done, total);
            if (record.fate() != StoredRecord.Fate.LIVE || !space.contains(record.key())) {
                return;
            }
            entries++;
            try {
                if (LargeValues.isLarge(record.valueLength())) {
                    writeLarge(record);
                } else {
                    byte[] value = record.value();
                    line(() -> EntryJson.write(json, space.relative(record.key()), value, record.expiry()));
                }
            } catch (CorruptionException e) {
                entries--;
                damaged(e, record.valueLength());
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        /** Reads the value twice, so that a corrupt value is skipped entirely rather than written in part. */
        private void writeLarge(StoredRecord record) throws IOException {
            byte[] key = record.key();
            try (BlobReader value = store.openReader(key)) {
                if (value == null) {
                    entries--; // expired in the meantime
                    return;
                }
                LargeValues.verify(value.stream());
                writeVerified(space.relative(key), value.position(0));
            }
        }

        private void writeVerified(byte[] key, BlobReader value) throws IOException {
            try {
                line(() -> EntryJson.writeLarge(json, key, value.stream(), value.expiry()));
            } catch (CorruptionException e) {
                // The value verified a moment ago, and part of it has already been written.
                throw new CommandException(ExitCode.CORRUPTION, "the export is not complete: " + e.getMessage());
            }
        }
    }
}
