package io.stave.cli.commands;

import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.cli.common.ByteEncoding;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.repair.Generation;
import io.stave.engine.repair.HintRebuild;
import io.stave.engine.repair.KeyRecord;
import io.stave.engine.repair.RepairPlan;
import io.stave.engine.repair.SalvagedRestore;
import java.io.IOException;
import java.nio.file.Path;

/** The last steps of a repair or a salvage, which need the store open. */
public final class RepairedStore {

    private RepairedStore() {}

    /** Opening the store has also proved that it can be opened, and has sealed the log. */
    static void deleteKeysWithoutBlob(Stave store, RepairPlan plan) {
        for (KeyRecord put : plan.losses().blobs()) {
            // Conditional, since the open may have truncated the record as part of a torn write.
            long unused = store.delete(put.key(), put.version(), WriteOptions.defaults());
        }
    }

    /** Writes the hints of the closed store, and returns its number of keys. */
    static long finish(Path store) throws IOException {
        try (HintRebuild hints = HintRebuild.open(store)) {
            hints.writeMissing();
        }
        try (ReadOnlyStave repaired = Stave.openReadOnly(store)) {
            return ((ReadOnlyEngine) repaired).visibleStats().keys();
        }
    }

    /**
     * Salvages a backup into a new store, and prints the losses before that store can be opened. The exit code shows
     * whether there are any.
     */
    public static RepairFindings salvage(
            Path store,
            Generation source,
            Iterable<Generation> others,
            ProgressReporter progress,
            ReportPrinter printer)
            throws IOException {
        RepairPlan plan = SalvagedRestore.into(store, source, others, new SalvagedRestore.Progress() {
            @Override
            public void at(long done, long total) {
                progress.at(done, total);
            }

            @Override
            public void planned(RepairPlan found) {
                progress.close();
                RepairPrinter.showSalvage(RepairFindings.of(store, found, null, ByteEncoding.AUTO, 0), printer);
            }
        });
        try (Stave opened =
                Stave.open(store, Options.defaults().createIfMissing(false).mergePolicy(MergePolicy.manual()))) {
            deleteKeysWithoutBlob(opened, plan);
        }
        return RepairFindings.of(
                store, plan, finish(store), ByteEncoding.AUTO, plan.hasLosses() ? ExitCode.CORRUPTION : ExitCode.OK);
    }
}
