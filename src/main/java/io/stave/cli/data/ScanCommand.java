package io.stave.cli.data;

import io.stave.BlobReader;
import io.stave.CorruptionException;
import io.stave.Range;
import io.stave.ReadOnlyStave;
import io.stave.StoredRecord;
import io.stave.cli.common.BytesOptions;
import io.stave.cli.common.KeyOptions;
import io.stave.cli.common.RangeOptions;
import io.stave.cli.common.ReportingVisitor;
import io.stave.cli.common.ScanStopped;
import io.stave.cli.common.StoreCommand;
import io.stave.cli.common.ValueOptions;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.LineBuffer;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Units;
import io.stave.internal.Bounds;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code stave scan}: lists entries. */
@Command(
        name = "scan",
        header = "List keys and values.",
        description = {
            "",
            "Prints a line for each key: the key, a tab, and the value. With --space, --prefix, --from or --to, only matching keys are read, in byte order; otherwise the order is unspecified. For a large value stored in a blob file, only the length is printed. Takes no lock. Damaged records are reported on standard error and skipped;"
                    + " the exit code is then 3.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave scan my-store | less",
            "  stave scan --prefix=user/ --keys my-store",
            "  stave scan --from=2026-01 --to=2026-02 my-store",
            "  stave scan --limit=10 --hex my-store",
            "  stave scan --space=orders --key-type=string,long --prefix=ann my-store"
        })
public final class ScanCommand extends StoreCommand {

    @Mixin
    private final BytesOptions bytes = new BytesOptions();

    @Mixin
    private final KeyOptions keys = new KeyOptions(bytes);

    @Mixin
    private final ValueOptions values = new ValueOptions(bytes);

    @Mixin
    private final RangeOptions range = new RangeOptions();

    @Option(names = "--keys", description = "Print keys without values.")
    private boolean keysOnly;

    public ScanCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected int run(ProgressReporter progress) throws IOException {
        Bounds bounds = range.bounds(keys);
        try (ReadOnlyStave store = openReportingDamage(progress);
                LineBuffer lines = new LineBuffer(terminal.out())) {
            progress.close();
            PrintingVisitor listing = new PrintingVisitor(lines);
            if (range.limit() <= 0) {
                return ExitCode.OK;
            }
            ScanStopped.catching(() -> {
                if (bounds != null) {
                    listing.inOrder(store, store.range(bounds.from(), bounds.to()));
                } else {
                    store.walk(listing);
                }
            });
            return listing.exitCode();
        } finally {
            keys.reportMismatches(terminal);
            values.reportMismatches(terminal);
        }
    }

    /** Prints the live records. */
    private final class PrintingVisitor extends ReportingVisitor {
        private final LineBuffer lines;
        private long count;

        PrintingVisitor(LineBuffer lines) {
            super(terminal);
            this.lines = lines;
        }

        @Override
        public void record(StoredRecord record) {
            if (record.fate() == StoredRecord.Fate.LIVE) {
                line(record.key(), keysOnly ? "" : "\t" + value(record));
            }
        }

        private void line(byte[] key, String rest) {
            boolean read = lines.line(keys.listed(key, terminal.interactive()) + rest);
            if (++count == range.limit() || !read) {
                throw new ScanStopped();
            }
        }

        private String value(StoredRecord record) {
            return record.inBlob() ? large(record.valueLength()) : values.show(record.value());
        }

        /** Blobs are too large to print, so they are not read. */
        private static String large(long length) {
            return "<large value of " + Units.counted(length, "byte") + ">";
        }

        void inOrder(ReadOnlyStave store, Range selected) {
            try (Range.Cursor<byte[]> cursor = selected.keys()) {
                for (byte[] key = next(cursor); key != null; key = next(cursor)) {
                    show(store, key);
                }
            }
        }

        private byte @Nullable [] next(Range.Cursor<byte[]> cursor) {
            while (true) {
                try {
                    return cursor.hasNext() ? cursor.next() : null;
                } catch (CorruptionException e) {
                    byte[] key = cursor.skipDamage();
                    report(e, key == null ? "the data after it" : "the key " + keys.listed(key, false));
                }
            }
        }

        private void show(ReadOnlyStave store, byte[] key) {
            if (keysOnly) {
                line(key, "");
                return;
            }
            try (BlobReader value = LargeValues.open(store, key)) {
                if (value != null) { // null if it expired in the meantime
                    line(key, "\t" + (value.inBlob() ? large(value.size()) : values.show(all(value))));
                }
            } catch (CorruptionException e) {
                report(e, "the key " + keys.listed(key, false));
            }
        }

        private static byte[] all(BlobReader value) {
            ByteBuffer bytes = ByteBuffer.allocate((int) value.size());
            int unused = value.read(bytes);
            return bytes.array();
        }
    }
}
