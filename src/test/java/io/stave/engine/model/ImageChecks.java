package io.stave.engine.model;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Options;
import io.stave.RecoveryReport;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.image.KeydirImage;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;

/** Saves the keydir image of a store with the model's {@link Keys}, and checks that it changes no result (I17). */
public final class ImageChecks {

    private static final long AMPLE_CAPACITY = 1L << 40;

    private record Recovered(Map<Integer, ModelValue> contents, List<String> accounting, RecoveryReport report) {}

    private ImageChecks() {}

    /** Saves only the tables that these keys belong to. */
    public static void saveTablesOf(Stave store, int... keys) {
        BitSet tables = new BitSet();
        for (int key : keys) {
            tables.set(StoreInternals.tableOf(store, Keys.key(key)));
        }
        StoreInternals.saveTables(store, tables::get);
    }

    /** Opens copies of a disk with its image, with one table damaged, and without the image. */
    public static void assertImageMatchesHints(SimulatedDirectory disk, Options options) throws IOException {
        List<String> tables = KeydirImage.files(disk);
        if (tables.isEmpty()) {
            return;
        }
        SimulatedDirectory without = copy(disk);
        assertTrue(KeydirImage.delete(without));
        Recovered expected = recover(without, options);
        assertFalse(expected.report.keydirRestored());

        Recovered intact = recover(copy(disk), options);
        assertSame(expected, intact, "with the image");
        assertTrue(intact.report.keydirRestored(), intact.report::describe);
        assertNull(intact.report.keydirRejected(), "no crash may invalidate a table");

        SimulatedDirectory damaged = copy(disk);
        byte[] table = damaged.content(tables.get(0));
        table[table.length / 2] ^= 1;
        damaged.damage(tables.get(0), table);
        Recovered rebuilt = recover(damaged, options);
        assertSame(expected, rebuilt, "with a damaged table");
        assertNotNull(rebuilt.report.keydirRejected());
    }

    private static void assertSame(Recovered expected, Recovered actual, String when) {
        assertEquals(expected.contents, actual.contents, when);
        assertEquals(expected.accounting, actual.accounting, when);
    }

    private static SimulatedDirectory copy(SimulatedDirectory disk) {
        SimulatedDirectory copy = disk.afterCrash(CrashState.everything());
        copy.capacity(AMPLE_CAPACITY);
        return copy;
    }

    private static Recovered recover(SimulatedDirectory disk, Options options) throws IOException {
        List<String> accounting = new ArrayList<>();
        Map<Integer, ModelValue> contents;
        RecoveryReport report;
        try (Stave store = Engine.open(disk, options, INLINE)) {
            contents = Keys.contents(store); // from the mapped tables
            report = store.recoveryReport();
            assertEquals(contents, Keys.contents(store), "after the tables were copied into memory");
            store.planMerge(); // sweeps, as the saving store may have done
            accounting.add(store.stats().keys() + " keys");
            store.stats().segments().forEach(each -> accounting.add(each.fileName() + ": live " + each.liveBytes()));
        }
        copy(disk).list().stream()
                .filter(name -> name.endsWith(".blob"))
                .sorted()
                .forEach(accounting::add);
        assertEquals(List.of(), disk.leaks());
        return new Recovered(contents, accounting, report);
    }
}
