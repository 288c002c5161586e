package io.stave.cli.inspect;

import io.stave.cli.terminal.Units;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.repair.ImageInspection;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The state of the keydir image.
 *
 * @param tables the number of tables in a complete image
 * @param usable the number that an open would use
 * @param bytes the length of all its files
 * @param recordsBehind an upper bound on the records that an open replays for the stalest usable table
 * @param unusable why each table that exists but is unusable was rejected, by file name
 */
public record ImageFindings(int tables, int usable, long bytes, long recordsBehind, Map<String, String> unusable) {

    /** Verifies the image, and adds one anomaly for all unusable tables. Returns null if there is no image. */
    static @Nullable ImageFindings find(StoreDirectory directory, List<Anomaly> anomalies) throws IOException {
        ImageInspection found = ImageInspection.of(directory);
        if (!found.unusable().isEmpty()) {
            anomalies.add(Anomaly.tables(directory, found.unusable()));
        } else if (found.usable() == 0) {
            return null;
        }
        return new ImageFindings(
                CompactKeydir.stripes(), found.usable(), found.bytes(), found.recordsBehind(), found.unusable());
    }

    /** Returns a one-line summary. */
    public String describe() {
        String lag =
                recordsBehind == 0 ? ", up to date" : ", up to " + Units.counted(recordsBehind, "record") + " behind";
        return usable + " of " + tables + " tables usable, " + Units.bytes(bytes) + (usable == 0 ? "" : lag);
    }
}
