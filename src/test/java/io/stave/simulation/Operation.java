package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.cli.Suggestion;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * What a step can do. Each run includes only some operations, since one that has all of them rarely gets deep: deletes
 * keep the store small, and crashes keep its timers from firing.
 */
enum Operation {
    PUT(100, 20, Writes::put),
    LOAD(80, 8, Writes::load),
    DELETE(60, 8, Writes::delete),
    CONDITIONAL(40, 6, Writes::conditional),
    SET_EXPIRY(30, 4, Writes::setExpiry),
    RELATIVE_EXPIRY(30, 4, (run, dice) -> new RelativeExpiry(run, dice).put()),
    KEEP_EXPIRY(20, 4, (run, dice) -> new RelativeExpiry(run, dice).putAfterOtherWrites()),
    KNOWN_CONFLICT(10, 1, Costs::knownConflict),
    BATCH(50, 8, Writes::batch),
    UPDATE(30, 4, Writes::update),
    TRANSACTION(40, 6, Writes::transaction),
    STREAM(30, 4, Writes::stream),
    ASYNCHRONOUS(30, 5, Writes::asynchronous),
    CONCURRENT(40, 8, Writes::concurrent),
    DROP(60, 8, Writes::drop),
    MANY_DROPS(10, 1, Writes::manyDrops),
    DELETE_RANGE(30, 2, Writes::deleteRange),
    CACHE(20, 1, YoungData::cache),
    LOG(10, 1, YoungData::log),
    UPLOAD(25, 5, (run, dice) -> run.uploads.use(dice)),
    MISUSE(20, 2, (run, dice) -> new Misuse(run, dice).any()),
    HANDLE(40, 10, (run, dice) -> run.handles.use(dice)),

    READ(100, 12, (run, dice) -> run.check(store -> run.reads.any("read", store, run.workload.key(dice), dice))),
    READ_ALL(60, 3, (run, dice) -> run.check(store -> run.reads.all("read all", store))),
    MANY_READS(40, 2, Operation::manyReads),
    COUNT(50, 5, (run, dice) -> run.promises.countsAgree(dice)),
    POLL_SIZE(30, 4, Costs::pollSize),
    KEEP_SCANNING(20, 1, Costs::keepScanning),
    CURSOR(40, 6, (run, dice) -> run.views.useCursor(dice)),
    SNAPSHOT(50, 3, Operation::snapshot),
    READ_SNAPSHOT(90, 6, (run, dice) -> run.views.readSnapshot(dice)),
    READER(50, 8, (run, dice) -> run.reader.use(dice)),
    FOLLOW(40, 8, (run, dice) -> run.followers.use(dice)),
    READ_PUTS(10, 2, (run, dice) -> run.followers.readPuts()),
    READ_ONLY_REPORTS(30, 1, (run, dice) -> run.promises.readOnlyReports(dice)),
    COUNTERS(30, 3, (run, dice) -> run.reports.counters(dice)),
    SEGMENT_STATS(40, 2, (run, dice) -> run.reports.segments()),
    DRY_RUN(15, 1, (run, dice) -> new RepairReport(run).inspectRunningStore(dice)),
    COMMANDS(2, 1, (run, dice) -> Inspectors.check(run)),

    OPERATOR(4, 1, Operator::useCheckpoint),
    SYNC(30, 2, (run, dice) -> run.promises.sync()),
    INTERVAL(30, 2, (run, dice) -> run.promises.interval(dice)),
    MERGE(50, 3, (run, dice) -> run.promises.mergeAll(dice)),
    MERGE_SOME(40, 3, (run, dice) -> run.promises.mergeSome(dice)),
    IDLE(70, 6, (run, dice) -> run.idle(Duration.ofMillis(dice.upTo(dice.oneIn(10) ? 100_000 : 5_000)))),
    SETTLE(30, 1, (run, dice) -> run.promises.settle(dice)),
    CONVERT(40, 2, (run, dice) -> run.promises.convert(dice)),
    REOPEN(50, 2, (run, dice) -> run.host.restart(dice)),
    CLOSE_UNDER_LOAD(20, 3, (run, dice) -> run.host.closeUnderLoad(dice)),
    SHORT_PROCESS(20, 2, Costs::shortProcess),
    CHECKPOINT(40, 4, (run, dice) -> run.backups.checkpoint(dice)),
    MANY_CHECKPOINTS(3, 1, (run, dice) -> run.backups.many()),
    READ_BACKUP(60, 1, (run, dice) -> run.backups.verify(dice)),
    FORK(30, 1, (run, dice) -> run.backups.fork(dice)),
    BACK_UP(25, 4, (run, dice) -> run.generations.create(dice)),
    GO_BACK(8, 1, (run, dice) -> run.generations.goBack(dice)),
    ROLL_BACK(10, 2, (run, dice) -> run.backups.rollBack(dice)),

    KILL(30, 2, (run, dice) -> run.host.crashSoon(dice, false)),
    POWER_CUT(30, 2, (run, dice) -> run.host.crashSoon(dice, true)),
    IO_ERROR(25, 4, Operation::ioError),
    FAILED_APPEND(15, 2, (run, dice) -> run.host.faults.failAppend(dice)),
    OUTAGE(15, 1, (run, dice) -> new Outage(run, dice).run()),
    CROWDED_DISK(10, 1, (run, dice) -> run.host.crowd(dice)),
    INTERRUPT(15, 5, Operation::interrupted),
    HEAL(90, 1, (run, dice) -> run.host.heal()),
    FILL_DISK(60, 1, (run, dice) -> new FullDisk(run, dice).fillAndEmpty()),
    OVERSIZED_BATCH(30, 1, (run, dice) -> new FullDisk(run, dice).oversizedBatch()),
    CLOCK_JUMP(25, 2, (run, dice) -> run.host.shiftClock(dice)),
    LOSE_CACHES(25, 2, (run, dice) -> run.repairs.loseCaches(dice)),
    DAMAGE_HINT(15, 2, (run, dice) -> run.repairs.damageHint(dice)),
    DAMAGE_RECORD(20, 2, DamagedRecord::readAndOverwrite),
    LASTING_DAMAGE(20, 1, (run, dice) -> new LastingDamage(run, dice).run()),
    DELETE_ACTIVE(10, 1, (run, dice) -> run.repairs.deleteActiveSegment(dice)),
    FOREIGN_FILES(8, 1, (run, dice) -> new ForeignFiles(run, dice).copyIn()),
    SALVAGE(10, 2, (run, dice) -> run.generations.salvage(dice)),
    REPAIR(25, 2, (run, dice) -> run.repairs.damageAndRepair(dice)),

    REPAIR_DRILL(8, RepairDrill::run),
    INTERRUPTED_MERGE_DRILL(1, InterruptedMergeDrill::run),
    RECOVERY_DRILL(3, RecoveryDrill::run),
    CHECKPOINT_DRILL(2, CheckpointDrill::run),
    MERGE_DRILL(2, MergeDrill::run),
    POLICY_DRILL(3, PolicyDrill::run),
    EXPIRY_DRILL(1, ExpiryDrill::run),
    WRITE_DRILL(3, WriteDrill::run),
    STOP_DRILL(1, StopDrill::run),
    DROP_DRILL(2, DropDrill::run),
    CONFLICT_DRILL(2, ConflictDrill::run),
    RETENTION_DRILL(2, RetentionDrill::run),
    BURST(1, Burst::run),
    TORN_LOG_DRILL(2, TornLogDrill::run),
    BLOB_DRILL(3, BlobDrill::run),
    DAMAGE_DRILL(4, DamageDrill::run),
    BACKUP_DRILL(2, BackupDrill::run),
    ADMISSION_DRILL(5, AdmissionDrill::run),
    RELIEF_DRILL(5, ReliefDrill::run),
    GROWTH_DRILL(3, GrowthDrill::run),
    BACKLOG_DRILL(4, BacklogDrill::run),
    CLOCK_DRILL(2, ClockDrill::run),
    GROUP_DRILL(6, GroupDrill::run),
    PACE_DRILL(6, PaceDrill::run),
    REOPEN_DRILL(1, ReopenDrill::run),
    REFUSAL_DRILL(1, RefusalDrill::run),
    LEFTOVER_DRILL(7, LeftoverDrill::run),
    UPDATE_DRILL(7, UpdateDrill::run),
    RESTORE_DRILL(4, RestoreDrill::run),
    MEND_DRILL(2, MendDrill::run),
    MIX_UP_DRILL(1, MixUpDrill::run),
    LOST_DROP_DRILL(1, LostDropDrill::run),
    SALVAGE_DRILL(1, SalvageDrill::run),
    LOG_DRILL(5, LogDrill::run),
    PURGE_DRILL(6, PurgeDrill::run),
    BLOB_FAULT_DRILL(4, BlobFaultDrill::run),
    SCRUB_DRILL(4, ScrubDrill::run),
    COMPRESSION_DRILL(4, CompressionDrill::run),
    ERROR_DRILL(3, ErrorDrill::run),
    SUPPLY_DRILL(7, SupplyDrill::run),
    FOOTPRINT_DRILL(1, FootprintDrill::run),
    COMMIT_POINT_DRILL(3, CommitPointDrill::run),
    QUOTA_DRILL(3, QuotaDrill::run),
    READER_DRILL(3, ReaderDrill::run),
    LOCK_DRILL(2, LockDrill::run),
    FORGED_SEGMENT_DRILL(3, ForgedSegmentDrill::run),
    ISOLATION_DRILL(5, IsolationDrill::run),
    STACK_DRILL(1, StackDrill::run),
    TOMBSTONE_DRILL(4, TombstoneDrill::run),
    ACCOUNTING_DRILL(3, AccountingDrill::run),
    REBUILD_DRILL(7, RebuildDrill::run),
    GAP_DRILL(8, GapDrill::run),
    SPARE_DRILL(4, SpareDrill::run),
    RACE_DRILL(2, RaceDrill::run),
    OPERATOR_DRILL(1, Operator::drill),
    INSPECTION_DRILL(5, InspectionDrill::run),
    DROP_ORDER_DRILL(7, DropOrderDrill::run),
    MERGE_CHOICE_DRILL(4, MergeChoiceDrill::run),
    MERGE_RETRY_DRILL(4, MergeRetryDrill::run),
    SWEEP_DRILL(3, SweepDrill::run),
    ROLL_DRILL(2, RollDrill::run),
    QUARANTINE_DRILL(2, QuarantineDrill::run),
    DELETION_DRILL(7, DeletionDrill::run),
    IO_ERROR_DRILL(3, IoErrorDrill::run),
    CANCEL_DRILL(1, CancelDrill::run),
    BACKUP_VIEW_DRILL(3, BackupViewDrill::run),
    DESTINATION_DRILL(2, DestinationDrill::run),
    RECHECK_DRILL(2, RecheckDrill::run),
    SCRUB_STEP_DRILL(2, ScrubStepDrill::run),
    THROTTLE_DRILL(1, ThrottleDrill::run),
    DICTIONARY_DRILL(2, DictionaryDrill::run),
    MERGE_IO_DRILL(2, MergeIoDrill::run),
    POSTPONE_DRILL(2, PostponeDrill::run),
    OPEN_DRILL(2, OpenDrill::run),
    PURGE_STEP_DRILL(5, PurgeStepDrill::run),
    IMAGE_LOAD_DRILL(1, ImageLoadDrill::run),
    ORPHAN_DRILL(3, OrphanDrill::run),
    BACKUP_SEARCH_DRILL(4, BackupSearchDrill::run),
    SEGMENT_COPY_DRILL(2, SegmentCopyDrill::run),
    DISCOVERY_DRILL(3, DiscoveryDrill::run),
    LOG_REPAIR_DRILL(3, LogRepairDrill::run),
    INTERRUPTED_REPAIR_DRILL(1, InterruptedRepairDrill::run),
    APPEND_DRILL(4, AppendDrill::run),
    RECORD_DRILL(2, RecordDrill::run),
    NAME_ORDER_DRILL(2, NameOrderDrill::run),
    SEAL_DRILL(2, SealDrill::run),
    LEADER_DRILL(2, LeaderDrill::run),
    CALLBACK_DRILL(2, CallbackDrill::run),
    UPLOAD_DRILL(2, UploadDrill::run),
    LARGE_COMMIT_DRILL(1, LargeCommitDrill::run),
    WATCH_DRILL(1, WatchDrill::run),
    HEAP_DRILL(2, HeapDrill::run);

    /** Each of these is a run of its own. They are listed in rounds, as often as their weight says. */
    static final List<Operation> DRILLS = IntStream.range(
                    0,
                    Stream.of(values())
                            .mapToInt(operation -> operation.weight)
                            .max()
                            .orElseThrow())
            .boxed()
            .flatMap(round -> Stream.of(values()).filter(drill -> drill.isDrill() && drill.weight > round))
            .toList();

    /** All others. */
    static final List<Operation> STEPS =
            Stream.of(values()).filter(operation -> !operation.isDrill()).toList();

    /** After these, a feature is in a state that lasts only briefly, or has just been rebuilt. */
    static final Set<Operation> EVENTS = EnumSet.of(DROP, MANY_DROPS, FORK, ROLL_BACK, CLOCK_JUMP, LOSE_CACHES, REPAIR);

    /** The other ways to look at the store, one of which often follows an event, whether or not the run includes it. */
    static final List<Operation> INSPECTIONS = List.of(
            COUNT, POLL_SIZE, FOLLOW, READ_ONLY_REPORTS, SEGMENT_STATS, COMMANDS, MERGE, CHECKPOINT, REPAIR, READ_ALL);

    /** Each of these puts values. */
    static final List<Operation> SOURCES = List.of(
            PUT, LOAD, LOAD, CONDITIONAL, BATCH, UPDATE, TRANSACTION, STREAM, ASYNCHRONOUS, CONCURRENT, LOG, HANDLE);

    /** These return before the store has finished what they start. */
    static final List<Operation> LEAVE_WORK = List.of(LOAD, DROP, MERGE_SOME);

    /** The share of the runs that include it. */
    final int percentOfRuns;

    final int weight;
    private final BiConsumer<Simulation, Dice> action;

    /** A drill, which has a {@link SideStore}. */
    Operation(int weight, BiConsumer<Simulation, Dice> drill) {
        this(0, weight, drill);
    }

    Operation(int percentOfRuns, int weight, Writes.Kind write) {
        this(percentOfRuns, weight, (run, dice) -> Writes.make(run, dice, write));
    }

    Operation(int percentOfRuns, int weight, BiConsumer<Simulation, Dice> action) {
        this.percentOfRuns = percentOfRuns;
        this.weight = weight;
        this.action = action;
    }

    /** Accepts the name of a drill's class too, such as {@code GapDrill}. */
    static Operation named(String name) {
        List<String> names = Stream.of(values()).map(Operation::name).toList();
        return Stream.of(values())
                .filter(operation -> operation.name().replace("_", "").equalsIgnoreCase(name.replace("_", "")))
                .findAny()
                .orElseThrow(() -> new IllegalArgumentException(
                        "stave.simulation.only must name a drill or an Operation, got '" + name + "'"
                                + Suggestion.of(
                                        name.replaceAll("(?<=[a-z])(?=[A-Z])", "_")
                                                .toUpperCase(Locale.ROOT),
                                        names)));
    }

    boolean isDrill() {
        return percentOfRuns == 0;
    }

    void run(Simulation run, Dice dice) {
        action.accept(run, dice);
    }

    /** Whether it does anything, and can reach its rare paths, in a run with this configuration. */
    boolean suits(Configuration configuration) {
        if (isDrill() && (configuration.volumeBytes() != Configuration.LARGE_VOLUME || configuration.windows())) {
            return false;
        }
        return switch (this) {
            case FILL_DISK, OVERSIZED_BATCH -> configuration.volumeBytes() != Configuration.LARGE_VOLUME;
            case CONVERT -> configuration.content() == Configuration.Content.COMPRESSIBLE;
            case LASTING_DAMAGE, OUTAGE -> configuration.volumeBytes() == Configuration.LARGE_VOLUME;
            case SET_EXPIRY, RELATIVE_EXPIRY, KEEP_EXPIRY, CACHE, CLOCK_JUMP -> configuration.expiringPercent() > 0;
            case KEEP_SCANNING, COMMANDS -> configuration.expiringPercent() == 0;
            case OPERATOR, OPERATOR_DRILL -> Operator.suits(configuration);
            case LOSE_CACHES, SHORT_PROCESS -> configuration.savesImage();
            case INTERVAL,
                    WRITE_DRILL,
                    GROUP_DRILL,
                    PACE_DRILL,
                    LOG_DRILL,
                    QUOTA_DRILL,
                    LOCK_DRILL,
                    ISOLATION_DRILL,
                    DROP_ORDER_DRILL,
                    MERGE_CHOICE_DRILL,
                    MERGE_RETRY_DRILL,
                    SWEEP_DRILL,
                    ROLL_DRILL,
                    SCRUB_STEP_DRILL,
                    THROTTLE_DRILL,
                    MERGE_IO_DRILL,
                    POSTPONE_DRILL,
                    PURGE_STEP_DRILL,
                    IMAGE_LOAD_DRILL,
                    APPEND_DRILL,
                    RECORD_DRILL,
                    SEAL_DRILL,
                    LEADER_DRILL,
                    CALLBACK_DRILL,
                    HEAP_DRILL -> configuration.stallRate() == 0;
            case MANY_CHECKPOINTS -> configuration.keys() <= 40 && configuration.valueLength() <= 600;
            case FOLLOW -> configuration.keepsChanges();
            default -> true;
        };
    }

    private static void ioError(Simulation run, Dice dice) {
        if (dice.oneIn(2)) {
            run.host.faults.failSoon(dice);
        } else {
            run.host.faults.failNextCall(dice);
        }
    }

    /** An interrupt changes no result, and its flag stays set (I13). */
    private static void interrupted(Simulation run, Dice dice) {
        Operation call =
                dice.of(PUT, BATCH, TRANSACTION, STREAM, ASYNCHRONOUS, DROP, READ_ALL, MERGE, CHECKPOINT, REOPEN);
        run.log("interrupt " + call);
        Thread.currentThread().interrupt();
        try {
            call.run(run, dice);
        } finally {
            run.ledger.make(Check.INTERRUPT, () -> assertTrue(Thread.interrupted(), "the interrupt flag is lost"));
        }
    }

    /** Only thousands of overwritten keys overflow a snapshot, which other operations rarely add up to. */
    private static void snapshot(Simulation run, Dice dice) {
        boolean overflows = run.configuration.keys() > 1000
                && run.host.hasSmallSnapshots()
                && !run.hasReached(Milestone.SNAPSHOT_OVERFLOW);
        if (!overflows) {
            run.views.openOrCloseSnapshot(dice);
        } else if (putAllKeys(run, dice)) {
            run.views.openOrCloseSnapshot(dice);
            if (putAllKeys(run, dice)) {
                run.views.readSnapshot(dice);
            }
        }
    }

    /** Returns whether the store is still running. */
    private static boolean putAllKeys(Simulation run, Dice dice) {
        List<Effect> puts = IntStream.range(0, run.keys.count())
                .<Effect>mapToObj(key -> run.workload.put(key, dice))
                .toList();
        Writes.make(run, dice, writes -> writes.apply(puts));
        return !run.host.needsRestart();
    }

    /** Enough to start the accelerators of scans. */
    private static void manyReads(Simulation run, Dice dice) {
        for (int i = 0; i < 60; i++) {
            READ.run(run, dice);
        }
    }
}
