package io.stave.cli.data;

import io.stave.MergeReport;
import io.stave.Options;
import io.stave.Stave;
import io.stave.cli.common.CommandException;
import io.stave.cli.common.CompressionOption;
import io.stave.cli.common.SpaceOption;
import io.stave.cli.common.StoreCommand;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stave import}: loads entries from a file. */
@Command(
        name = "import",
        header = "Load entries from a file: an export, JSON, CSV or TSV.",
        description = {
            "",
            "Accepts the output of 'stave export'; JSON objects, concatenated or in an array; and tables with a header row, separated by commas, semicolons, tabs or '|'. An entry has the fields 'key' and 'value' as text, or 'key64' and 'value64' in base64. To make it expire, give a timestamp in 'expires' or 'expiry', or a 'ttl' in seconds or with a unit, such as 90m. JSON values other than strings are stored verbatim as JSON text.",
            "",
            "Invalid entries are reported with their line numbers; the rest are imported, and the exit code is 1. Other keys in the store are unaffected. Input is UTF-8 unless a byte-order mark or --encoding says otherwise. Takes the store's lock.",
            "",
            "Redis data is imported into a running server instead: see 'stave import redis: --help', which requires the server jar.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave import --create new-store my-store.jsonl",
            "  stave import --space=users my-store users.jsonl",
            "  gunzip -c my-store.jsonl.gz | stave import --create new-store",
            "  echo '{\"key\":\"planet\",\"value\":\"world\"}' | stave import my-store",
            "  echo '{\"planet\":\"world\",\"moon\":\"Io\"}' | stave import --map my-store",
            "  stave import --key-field=id --value-field=text my-store table.csv"
        })
public final class ImportCommand extends StoreCommand {

    /** The header that {@code export --space} writes. */
    private static final Pattern EXPORT_OF_SPACE =
            Pattern.compile("\\{\"schema\":\\d+,\"format\":\"" + ExportCommand.FORMAT + "\",\"space\":(\".*\")}\\s*");

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "FILE",
            description = "The file to read. Default, or '-': standard input.")
    private @Nullable Path file;

    @Option(names = "--create", description = "Create the store if it does not exist.")
    private boolean create;

    @Option(names = "--dry-run", description = "Show what would be imported and rejected, and change nothing.")
    private boolean dryRun;

    @Option(
            names = "--key-field",
            paramLabel = "NAME",
            defaultValue = "key",
            description = "The field or column that holds the keys.")
    private String keyField = "key";

    @Option(
            names = "--value-field",
            paramLabel = "NAME",
            defaultValue = "value",
            description = "The field or column that holds the values.")
    private String valueField = "value";

    @Option(
            names = "--map",
            description = "Import each field of a JSON object as an entry, with the field name as key.")
    private boolean map;

    @Option(
            names = "--encoding",
            paramLabel = "NAME",
            defaultValue = "UTF-8",
            description = "Encoding of input without a byte-order mark, for example windows-1252.")
    private Charset encoding = StandardCharsets.UTF_8;

    @Mixin
    private final CompressionOption compression = new CompressionOption();

    @Mixin
    private final SpaceOption space = new SpaceOption();

    public ImportCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected int run(ProgressReporter progress) throws IOException {
        if (ExportCommand.STANDARD_STREAM.equals(file)) {
            file = null;
        }
        if (!create) {
            Path unused = store(); // fail on a missing store before waiting for input
        }
        try (InputStream in = file == null ? Terminal.in() : Files.newInputStream(file);
                TextInput text = new TextInput(in, encoding)) {
            EntryBuilder entry = new EntryBuilder(text, keyField, valueField);
            String line = text.nextLine();
            while (line != null && line.isBlank()) {
                line = text.nextLine();
            }
            if (line != null && line.matches("(?s)(REDIS|VALKEY)0\\d\\d.*")) {
                throw new CommandException(
                        ExitCode.FAILED,
                        "this is a Redis dump, which must be imported into a running server, not a store: "
                                + "'stave import " + (file == null ? "-" : file) + "'");
            }
            if (line != null && !space.isSelected()) {
                rejectExportOfSpace(line);
            }
            boolean unused = text.unreadLine();
            if (line != null && line.stripLeading().matches("(?s)[{\\[].*")) {
                return readJson(text, entry, progress);
            }
            return readTable(text, entry, progress);
        }
    }

    /** Its keys are relative, and might overwrite unrelated keys outside the space. */
    private void rejectExportOfSpace(String firstLine) {
        Matcher header = EXPORT_OF_SPACE.matcher(firstLine);
        if (header.matches()) {
            throw usage("this is an export of a key space: pass --space=" + header.group(1) + ", or another name");
        }
    }

    private int readJson(TextInput text, EntryBuilder entry, ProgressReporter progress) throws IOException {
        JsonEntries entries = new JsonEntries(text, entry, map);
        EntryWriter writer = write(text, progress, entries::read);
        return report(writer, entry, entries.countMismatch(writer.put() + writer.rejected()));
    }

    private int readTable(TextInput text, EntryBuilder entry, ProgressReporter progress) throws IOException {
        CsvEntries entries = new CsvEntries(text, entry);
        int above = entries.findHeader(); // fail on a missing header before creating the store
        EntryWriter writer = write(text, progress, entries::read);
        if (above > 0) {
            note("skipped " + Units.counted(above, "line") + " above the header");
        }
        return report(writer, entry, "");
    }

    /** Feeds entries to a writer, calling {@code step} after each one. */
    private interface EntrySource {
        void read(EntryWriter writer, Runnable step) throws IOException;
    }

    private EntryWriter write(TextInput text, ProgressReporter progress, EntrySource reading) throws IOException {
        long bytes = file == null ? 0 : Files.size(file);
        Options options = compression.storeOptions().createIfMissing(create);
        try (Stave store = dryRun ? null : openForWriting(options, progress);
                EntryWriter writer = new EntryWriter(store, space)) {
            progress.begin("importing");
            reading.read(writer, () -> progress.at(text.bytesRead(), bytes));
            writer.apply();
            if (store != null && compression.selected() != null) {
                progress.begin("merging"); // background merges stop when the store is closed
                MergeReport unused = store.merge();
            }
            return writer;
        } finally {
            progress.close();
        }
    }

    private int report(EntryWriter writer, EntryBuilder entry, String contradiction) {
        if (!entry.ignoredFields().isEmpty()) {
            note("ignored fields other than key, value and expiry: " + entry.ignoredFields());
        }
        String put = (dryRun ? "would put " : "put ")
                + Units.count(writer.put())
                + (writer.put() == 1 ? " entry" : " entries")
                + (writer.expired() == 0 ? "" : ", " + Units.count(writer.expired()) + " of them already expired");
        if (writer.rejected() == 0 && contradiction.isEmpty()) {
            terminal.out().println(put);
            return ExitCode.OK;
        }
        List<String> lines = new ArrayList<>(writer.rejections());
        if (writer.rejected() > lines.size()) {
            lines.add("and " + Units.count(writer.rejected() - lines.size()) + " more");
        }
        if (!contradiction.isEmpty()) {
            lines.add(contradiction);
        }
        lines.add(put + ", rejected " + Units.count(writer.rejected()));
        throw new CommandException(ExitCode.FAILED, String.join("\n", lines));
    }

    private void note(String text) {
        terminal.err().println("stave: " + Text.safe(text));
    }
}
