package io.stave.cli.commands;

import io.stave.cli.common.ByteEncoding;
import io.stave.cli.common.KeySpaces;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Units;
import io.stave.engine.repair.KeyRecord;
import java.util.List;

/** A key that {@code stave repair} cannot vouch for, and the file that has the value. A blob has offset 0. */
public record ReportedKey(String key, long version, String file, long offset) {

    static List<ReportedKey> of(List<KeyRecord> puts, ByteEncoding encoding) {
        return puts.stream()
                .map(put -> new ReportedKey(encoding.show(put.key()), put.version(), put.file(), put.offset()))
                .toList();
    }

    static void show(List<ReportedKey> keys, ReportPrinter printer, ByteEncoding encoding, int maxKeys) {
        for (ReportedKey put : keys.subList(0, Math.min(maxKeys, keys.size()))) {
            printer.line(
                    "key",
                    KeySpaces.readable(put.key, encoding)
                            + printer.style()
                                    .dim("  " + put.file + (put.offset == 0 ? "" : " at offset " + put.offset)));
        }
        if (keys.size() > maxKeys) {
            printer.line("", "and " + Units.count(keys.size() - maxKeys) + " more: the JSON report lists them all");
        }
    }
}
