package io.stave.cli.inspect;

import io.stave.cli.common.BytesOptions;
import io.stave.cli.common.KeyOptions;
import io.stave.cli.common.KeySpaces;
import io.stave.cli.common.ReportingCommand;
import io.stave.cli.inspect.KeyFindings.Lookup;
import io.stave.cli.inspect.KeyFindings.Match;
import io.stave.cli.inspect.KeyFindings.Source;
import io.stave.cli.inspect.KeyFindings.Status;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.TextTable;
import io.stave.cli.terminal.Units;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stave hint find}: shows which hints hold a key, and which of its records wins. */
@Command(
        name = "find",
        header = "Show which hints hold a key, and which record wins.",
        description = {
            "",
            "Checks the Bloom filter of every hint, and looks the key up in the index of those that may contain"
                    + " it. Segments without a usable hint, such as the active one, are scanned. The record with the"
                    + " highest version wins. Does not load the keydir and takes no lock. Exits with 1 if the key is"
                    + " absent, deleted, dropped or expired, and with 3 if the lookup comes across damage.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave hint find my-store user/42",
            "  stave hint find --space=jobs --key-type=long my-store 42",
            "  stave hint find --json my-store user/42 | jq .winner.segment"
        })
public final class HintFindCommand extends ReportingCommand<KeyFindings> {

    private static final int MAX_ROWS = 24;
    private static final int MAX_KEY_WIDTH = 72;

    /** Keys that only a single server and a cluster node write, respectively. */
    private static final List<String> SERVER_MARKERS = List.of("\377form", "\377applied");

    /** The lowest first byte of a server's internal keys. */
    private static final int FIRST_INTERNAL_PREFIX = 0xFA;

    @Parameters(index = "1", paramLabel = "KEY", description = KeyOptions.KEY)
    private @Nullable String key;

    @Mixin
    private final BytesOptions bytes = new BytesOptions();

    @Mixin
    private final KeyOptions keys = new KeyOptions(bytes);

    @Option(
            names = "--all",
            description = "List every segment. By default, a store with more than 24 omits those whose filter"
                    + " excludes the key.")
    private boolean all;

    /** How a server would store the key; null unless it is absent from a server's store. */
    private @Nullable String serverKey;

    public HintFindCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected KeyFindings find(ProgressReporter progress) throws IOException {
        rejectStandaloneFile(null);
        byte[] parsed = keys.storedKey(Objects.requireNonNull(key));
        try (StoreView view = StoreView.open(store())) {
            progress.begin("searching the hints");
            KeyFindings found = lookUp(view, parsed, keys.inspected(parsed), progress);
            if (found.status() == Status.ABSENT && !hasServerPrefix(parsed) && isServerStore(view, progress)) {
                serverKey = "0x00" + HexFormat.of().formatHex(parsed);
            }
            return found;
        }
    }

    private KeyFindings lookUp(StoreView view, byte[] wanted, String shown, ProgressReporter progress)
            throws IOException {
        return new KeyFinder(view.directory(), wanted, progress).find(view.manifest(), shown, Instant.now());
    }

    /** Whether the first byte is not text, which suggests that the user has already added a prefix. */
    private static boolean hasServerPrefix(byte[] key) {
        int first = Byte.toUnsignedInt(key[0]);
        return first < ' ' || first >= FIRST_INTERNAL_PREFIX;
    }

    private boolean isServerStore(StoreView view, ProgressReporter progress) throws IOException {
        for (String marker : SERVER_MARKERS) {
            KeyFindings found = lookUp(view, marker.getBytes(StandardCharsets.ISO_8859_1), marker, progress);
            if (found.status() == Status.LIVE) {
                return true;
            }
        }
        return false;
    }

    @Override
    protected void show(KeyFindings found, ReportPrinter printer) {
        Style style = printer.style();
        printer.heading(
                keys.isTyped() ? found.key() : KeySpaces.readable(found.key(), bytes.form(), MAX_KEY_WIDTH, style));
        printer.line(verdict(found, style));
        if (serverKey != null) {
            printer.line("This store belongs to a server, which prefixes each key with its namespace.");
            printer.line("For the default namespace, look up " + serverKey + " (without --utf8 or --base64).");
            printer.line("For another, replace 00 with the length of its name and the name, in hexadecimal.");
        }
        List<Lookup> rows = found.segments().stream()
                .filter(lookup -> all || found.segments().size() <= MAX_ROWS || lookup.source() != Source.FILTER)
                .toList();
        printer.heading(Units.counted(found.segments().size(), "segment"));
        TextTable table = new TextTable(">segment", "state", "filter", "read", ">offset", ">version", "record");
        for (Lookup lookup : rows) {
            Match match = lookup.match();
            table.row(
                    Long.toString(lookup.id()),
                    lookup.state(),
                    filter(lookup, style),
                    lookup.source().name().toLowerCase(Locale.ROOT),
                    match == null ? "" : Long.toString(match.offset()),
                    match == null ? "" : Long.toString(match.version()),
                    match == null ? noRecord(lookup, style) : record(match, found, style));
        }
        printer.table(table);
        int omitted = found.segments().size() - rows.size();
        if (omitted > 0) {
            printer.line(style.dim(
                    "the filters of " + Units.counted(omitted, "segment") + " exclude the key; --all lists them"));
        }
        found.showAnomalies(printer);
    }

    private static String verdict(KeyFindings found, Style style) {
        Match winner = found.winner();
        if (found.status() == Status.UNKNOWN) {
            return style.bad(style.cross() + " unknown") + ": a segment that may hold the newest record is damaged";
        }
        DropFindings drop = found.drop();
        if (drop != null) {
            return style.bold("dropped") + ": version " + drop.version() + " in segment " + drop.segment()
                    + " drops a range that holds this key";
        }
        if (winner == null) {
            return style.bold("absent") + ": no segment has a record of this key";
        }
        String wins = "version " + winner.version() + " in segment " + winner.segment() + " wins";
        return switch (found.status()) {
            case DELETED -> style.bold("deleted") + ": " + wins + ", and is a tombstone";
            case EXPIRED -> style.bold("expired") + ": " + wins + ", and expired at " + winner.expires();
            default ->
                style.good(style.tick() + " live") + ": " + wins
                        + (winner.expires() == null ? "" : ", and expires at " + winner.expires());
        };
    }

    private static String filter(Lookup lookup, Style style) {
        return switch (lookup.filter()) {
            case NO -> style.dim("no");
            case MAYBE -> "maybe";
            case DAMAGED -> style.bad("damaged");
            case NONE -> style.dim("no hint");
        };
    }

    private static String noRecord(Lookup lookup, Style style) {
        if (!lookup.complete()) {
            return style.bad("unknown");
        }
        return style.dim(lookup.filter() == KeyFindings.Filter.MAYBE ? "none (false positive)" : "none");
    }

    private static String record(Match match, KeyFindings found, Style style) {
        String text = match.kind() + ", " + Units.bytes(match.length()) + ", ";
        DropFindings drop = found.drop();
        if (drop != null && match.version() < drop.version()) {
            return style.dim(text + "dropped");
        }
        if (!match.equals(found.winner())) {
            return style.dim(text + "superseded");
        }
        return text + style.bold(found.status() == Status.UNKNOWN ? "newest found" : "wins");
    }
}
