package io.stave.cli.data;

import com.fasterxml.jackson.core.JsonGenerator;
import io.stave.BlobReader;
import io.stave.CorruptionException;
import io.stave.ReadOnlyStave;
import io.stave.StoreIOException;
import io.stave.StoredRecord;
import io.stave.cli.common.ByteEncoding;
import io.stave.cli.common.CommandException;
import io.stave.cli.common.Json;
import io.stave.cli.common.OutputFile;
import io.stave.cli.common.ReportingVisitor;
import io.stave.cli.common.SpaceOption;
import io.stave.cli.common.StoreCommand;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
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
                    + " even while another process writes, except for large values that are replaced or deleted"
                    + " meanwhile: those keys are exported in their later state, and named on standard error.",
            "",
            "FILE is replaced only once the export is complete. Damaged records are reported on standard error and"
                    + " skipped; the exit code is then 3, and if FILE exists, the export goes to FILE.incomplete.",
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
        try (ReadOnlyStave store = openReadOnly(progress)) {
            if (file == null || file.equals(STANDARD_STREAM)) {
                return export(store, terminal.bytesOut(), progress);
            }
            try (OutputFile out = OutputFile.open(file)) {
                int code = export(store, out.stream(), progress);
                if (code != ExitCode.OK && out.replacesContent()) {
                    // The previous export may have the only copy of the damaged values.
                    note(file + " is unchanged; the intact entries are in " + out.commitWithSuffix(".incomplete"));
                } else {
                    out.commit();
                }
                return code;
            }
        }
    }

    private int export(ReadOnlyStave store, OutputStream to, ProgressReporter progress) throws IOException {
        // The JSON generator's buffer is small, and standard output flushes on every write.
        try (OutputStream out = new BufferedOutputStream(to, BUFFER_SIZE);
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
            progress.close();
            writing.writeReplaced();
            writing.line(() -> json.writeNumberField("entries", writing.entries));
            return writing.exitCode();
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    private void note(String text) {
        terminal.err().println("stave: " + Text.safe(text));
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

        /** The keys whose blob the writer has deleted since the export began. */
        private final List<byte[]> replaced = new ArrayList<>();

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
            try {
                if (record.inBlob()) {
                    try (BlobReader value = store.openReader(record.key())) {
                        write(record.key(), value);
                    }
                } else {
                    write(record.key(), record.value(), record.expiry());
                }
            } catch (CorruptionException e) {
                damaged(e, record.valueLength());
            } catch (StoreIOException e) {
                if (!LargeValues.isGone(e)) {
                    throw e;
                }
                replaced.add(record.key());
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        /** Writes the current values of the replaced keys. That takes a refresh, which has to wait for the walk. */
        void writeReplaced() throws IOException {
            for (byte[] key : replaced) {
                String name = "the key " + ByteEncoding.AUTO.show(space.relative(key));
                try (BlobReader value = LargeValues.open(store, key)) {
                    write(key, value);
                    note(name
                            + (value == null
                                    ? " was deleted during the export, and is left out"
                                    : " was replaced during the export, and has its newer value"));
                } catch (CorruptionException e) {
                    report(e, name);
                }
            }
        }

        private void write(byte[] key, byte[] value, @Nullable Instant expiry) throws IOException {
            line(() -> EntryJson.write(json, space.relative(key), value, expiry));
            entries++;
        }

        /** Reads a large value twice, so that a corrupt one is skipped entirely rather than written in part. */
        private void write(byte[] key, @Nullable BlobReader value) throws IOException {
            if (value == null) {
                return; // expired or deleted in the meantime
            }
            if (LargeValues.isLarge(value.size())) {
                LargeValues.verify(value.stream());
                writeVerified(space.relative(key), value.position(0));
                entries++;
            } else {
                write(key, value.stream().readAllBytes(), value.expiry());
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
