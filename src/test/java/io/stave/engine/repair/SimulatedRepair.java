package io.stave.engine.repair;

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

    /** Throws if the plan has losses, and all backups are of another store. */
    public static void checkRelated(RepairPlan plan, Iterable<Generation> backups) {
        try {
            var unused = Repair.checkRelated(plan, backups);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
