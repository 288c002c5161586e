package io.stave.cli.commands;

import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.cli.common.ByteEncoding;
import io.stave.cli.terminal.ExitCode;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.repair.HintRebuild;
import io.stave.engine.repair.KeyRecord;
import io.stave.engine.repair.RepairPlan;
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

    /** Completes a salvaged store. The exit code shows whether it has lost anything. */
    public static RepairFindings salvaged(Path store, RepairPlan plan) throws IOException {
        try (Stave opened =
                Stave.open(store, Options.defaults().createIfMissing(false).mergePolicy(MergePolicy.manual()))) {
            deleteKeysWithoutBlob(opened, plan);
        }
        return RepairFindings.of(
                store, plan, finish(store), ByteEncoding.AUTO, plan.hasLosses() ? ExitCode.CORRUPTION : ExitCode.OK);
    }
}
