package io.stave.engine.repair;

import io.stave.BackupException;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.function.Consumer;

/** Runs the steps of {@link Repair#run} on simulated directories. */
public final class SimulatedRepair {

    private SimulatedRepair() {}

    public static RepairPlan plan(StoreDirectory store) throws IOException {
        return Repair.plan(store);
    }

    public static RepairPlan run(StoreDirectory store, StoreDirectory quarantine) throws IOException {
        return run(store, quarantine, plan -> {});
    }

    public static RepairPlan run(StoreDirectory store, StoreDirectory quarantine, Consumer<RepairPlan> announce)
            throws IOException {
        return run(store, quarantine, List.of(), announce);
    }

    public static RepairPlan run(
            StoreDirectory store,
            StoreDirectory quarantine,
            Iterable<Generation> backups,
            Consumer<RepairPlan> announce)
            throws IOException {
        RepairPlan plan = Mending.plan(store, RepairInspection::plan, backups);
        announce.accept(plan);
        Repair.execute(store, quarantine, plan);
        return plan;
    }

    /** Returns whether the command refuses the plan, because the store may be a restored one that has lost its id. */
    public static boolean isAmbiguous(StoreDirectory store, RepairPlan plan, Iterable<Generation> backups) {
        try {
            BackupOwnership.checkUnambiguous(store, plan, backups);
            return false;
        } catch (BackupException e) {
            return true;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Throws if the plan has losses, and all backups are of another store. */
    public static void checkRelated(RepairPlan plan, Iterable<Generation> backups) {
        try {
            BackupOwnership.checkRelated(plan, backups);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
