package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;

import io.stave.Batch;
import io.stave.BlobUpload;
import io.stave.ChangesLostException;
import io.stave.CheckpointReport;
import io.stave.Durability;
import io.stave.MergePlan;
import io.stave.MergeReport;
import io.stave.RecoveryReport;
import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.StoreHealth;
import io.stave.StoreIOException;
import io.stave.WriteOptions;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.Fault;
import io.stave.engine.io.SimulatedDirectory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Each {@link Check} fails if the store lies to it, its files are tampered with, or the model is falsified. */
class ChecksFailTest {

    private static final int KEYS = 40;
    private static final int MAX_TRIES = 40;

    private Simulation run;
    private Dice dice;

    /** Replaces a call of the store. */
    private interface Lie {
        @Nullable
        Object call(Stave store, Object[] arguments, Truth truth) throws Throwable;
    }

    private interface Truth {
        @Nullable
        Object call() throws Throwable;
    }

    @ParameterizedTest
    @EnumSource
    void checkFails(Check check) {
        assertViolated(check, (run, dice) -> sabotage(check));
    }

    @Test
    void runWithoutSabotagePasses() {
        assertNull(simulate(Check.READ, (run, dice) -> repeat(Operation.READ)));
    }

    @Test
    void oldErrorExcusesNoLaterCall() {
        assertViolated(Check.NO_EXCEPTION, (run, dice) -> {
            StoreIOException old = injectedError();
            run.host.excuse(old);
            for (int step = 0; step < 2; step++) {
                run.idle(Duration.ofSeconds(1));
                run.host.faults.beginStep();
            }
            run.host.excuse(old);
        });
    }

    @Test
    void readerThatIsUpToDateHasNoExcuseForALostBlob() {
        assertViolated(Check.NO_EXCEPTION, (run, dice) -> {
            Disks.delete(run.host.disk(), putBlob());
            run.reader.catchUp();
        });
    }

    @Test
    void checkThatIsMostlySkippedOrHardlyMadeIsRare() {
        Ledger ledger = new Ledger();
        for (Check check : EnumSet.complementOf(EnumSet.of(Check.CURSOR))) {
            IntStream.range(0, Ledger.MIN_MADE).forEach(i -> ledger.make(check, () -> {}));
        }
        IntStream.range(0, Ledger.MIN_MADE).forEach(i -> ledger.skip(Check.READ, "a reason"));
        assertEquals(List.of(Check.READ, Check.CURSOR), ledger.rare());
    }

    /** A switch expression, so that a new check does not compile without a case. */
    private void sabotage(Check check) {
        Runnable sabotage = switch (check) {
            case READ -> () -> withWrongValues(Operation.READ_ALL);
            case CONCURRENT_READ -> this::readNextToAWrite;
            case SERIAL_ORDER -> () -> withWrongValues(Operation.UPDATE);
            case EXPIRY -> this::ignoreTimeToLive;
            case SNAPSHOT -> () -> withWrongValues(Operation.SNAPSHOT, Operation.READ_SNAPSHOT);
            case CURSOR -> () -> withWrongValues(Operation.CURSOR);
            case HANDLE -> () -> withWrongValues(Operation.HANDLE);
            case UPLOAD -> this::forgetChunks;
            case COUNT -> this::countOtherKeys;
            case INTERRUPT -> this::clearInterrupts;
            case READER -> () -> withWrongValues(Operation.READER);
            case REFRESH -> this::deleteBlobBeforeItsReplacementIsVisible;
            case FOLLOWER -> () -> withWrongValues(Operation.FOLLOW);
            case CHANGES_KEPT -> this::loseChanges;
            case FEED_OF_PUTS -> () -> withWrongValues(Operation.READ_PUTS);
            case CATCH_UP -> this::acknowledgeWithoutWriting;
            case SURVIVORS -> this::crashWithWrongValues;
            case NO_EXCEPTION -> this::throwAnotherErrorThanTheInjectedOne;
            case LOG ->
                () -> System.getLogger("io.stave").log(System.Logger.Level.DEBUG, "bug", new NullPointerException());
            case LEAKS -> this::leakAFile;
            case FOOTPRINT -> () -> withLie("openWriter", ChecksFailTest::leakAWriter, Operation.FOOTPRINT_DRILL);
            case BACKUP -> () -> withWrongValues(Operation.CHECKPOINT, Operation.IDLE);
            case BACKUP_IDENTITY -> this::changeASealedSegment;
            case INTERRUPTED_BACKUP -> this::interruptAnUpdateWithWrongValues;
            case PRESERVED_BACKUP -> this::loseAValueWithoutARepair;
            case REPAIR -> this::repairWithWrongValues;
            case EXACT_REPAIR -> () -> withLie("getEntry", (store, in, truth) -> null, Operation.REPAIR_DRILL);
            case EXACT_RECOVERY -> () -> withLie("getEntry", (store, in, truth) -> null, Operation.RECOVERY_DRILL);
            case CHECKPOINT_UPDATE -> () -> withLie("delete", (store, in, truth) -> 1L, Operation.CHECKPOINT_DRILL);
            case MERGE_POLICY -> () -> withStatsOfTheMainStore("stats", Operation.POLICY_DRILL);
            case SWEEP -> () -> withStatsOfTheMainStore("peekStats", Operation.EXPIRY_DRILL);
            case PENDING_WRITES -> () -> withStatsOfTheMainStore("peekStats", Operation.WRITE_DRILL);
            case BLOB_FILES -> () -> withStatsOfTheMainStore("stats", Operation.BLOB_DRILL);
            case STOPPED_STORE -> () -> withLie("sync", (store, in, truth) -> null, Operation.STOP_DRILL);
            case DROP_COST -> () -> withStatsOfTheMainStore("stats", Operation.DROP_DRILL);
            case CONFLICT -> () -> withLie("runInTransaction", (store, in, truth) -> null, Operation.CONFLICT_DRILL);
            case RETENTION -> () -> withStatsOfTheMainStore("stats", Operation.RETENTION_DRILL);
            case ADMISSION -> () -> withStatsOfTheMainStore("stats", Operation.ADMISSION_DRILL);
            case RELIEF -> () -> withStatsOfTheMainStore("stats", Operation.RELIEF_DRILL);
            case GROWTH -> () -> withStatsOfTheMainStore("stats", Operation.GROWTH_DRILL);
            case BACKLOG -> () -> withLie("put", ChecksFailTest::writeASegmentFirst, Operation.BACKLOG_DRILL);
            case GROUPS -> () -> withStatsOfTheMainStore("stats", Operation.GROUP_DRILL);
            case REOPEN ->
                () -> withLie(
                        "recoveryReport",
                        (store, in, truth) -> run.host.store().recoveryReport(),
                        Operation.REOPEN_DRILL);
            case LOG_SEGMENTS -> () -> withStatsOfTheMainStore("stats", Operation.LOG_DRILL);
            case ERRORS ->
                () -> withLie(
                        "apply",
                        (store, in, truth) -> store.apply(new Batch().put(new byte[1], new byte[1])),
                        Operation.ERROR_DRILL);
            case LAST_COPY -> this::loseTheBackupsFiles;
            case STRAY_FILE -> this::hideAStrayFile;
            case FOREIGN_FILE -> () -> withLie("get", (store, in, truth) -> new byte[1], Operation.FOREIGN_FILES);
            case SCRUB -> this::stopTheScrub;
            case DAMAGE_REPORTED -> () -> withHealth(true, Operation.LASTING_DAMAGE);
            case DEAD_DAMAGE ->
                () -> withLie("merge", (store, in, truth) -> store.merge(List.of()), Operation.LASTING_DAMAGE);
            case MERGE_GARBAGE ->
                () -> withLie("merge", (store, in, truth) -> store.merge(List.of()), Operation.LOAD, Operation.MERGE);
            case MERGE_FORECAST -> this::forecastTooMuch;
            case FULL_DISK -> this::refuseMerges;
            case DISK_LIMIT -> this::growAFileUnnoticed;
            case INDEPENDENT_WRITES -> () -> withLie("put", (store, in, truth) -> refuse(), Operation.OVERSIZED_BATCH);
            case IDLE_STORE -> () -> withHealth(false, Operation.SETTLE);
            case IDLE_FILES -> this::leaveATemporaryFile;
            case READ_ONLY_REPORTS -> () -> withMissingKey(Operation.READ_ONLY_REPORTS);
            case COMMAND_VERIFY -> this::damageABlob;
            case COMMAND_REPORTS -> () -> withMissingKey(Operation.COMMANDS);
            case COMMANDS -> () -> withWrongValues(Operation.OPERATOR);
            case BURST -> () -> withLie("put", (store, in, truth) -> 1L, Operation.BURST);
            case FORMAT -> this::dropUnnoticed;
            case ASYNC_REFUSAL -> this::neverThrowARefusal;
            case IMAGE_REPORT -> () -> run.reports.image(run.host.copy(), Set.of("00.table"));
            case REFUSAL -> this::acceptAnyChunk;
            case INTERVAL -> this::ignoreIntervals;
            case DAMAGED_BACKUP -> this::damageABackupUnnoticed;
            case GENERATION -> this::loseAnEarlierBackup;
            case MENDED -> this::emptyTheRepository;
            case DAMAGED_OPEN -> this::openWithWrongValues;
            case REPAIR_REPORT -> this::damageARunningStoreUnnoticed;
            case REPAIR_WARNINGS -> this::loseASegmentUnnoticed;
            case ENCODING -> this::ignoreTheCompression;
            case OUTAGE -> () -> withHealth(false, Operation.OUTAGE);
            case COUNTERS -> this::freezeCounters;
            case SEGMENT_STATS -> this::reportOldSegments;
            case MERGE_REPORT -> this::reportAnotherMerge;
            case CHECKPOINT_REPORT -> this::reportAnotherCheckpoint;
            case RECOVERY_REPORT -> this::repeatTheFirstRecoveryReport;
            case IDLE_COST -> this::syncWhileIdle;
            case SIZE_COST -> this::countAgainAfterEachWrite;
            case CLOSE_COST -> this::scanAtClose;
            case SCAN_COST -> () -> withLie("range", this::readAllFirst, Operation.REOPEN, Operation.KEEP_SCANNING);
            case BLOB_COST -> () -> withLie("compareAndSet", ChecksFailTest::writeBlobFirst, Operation.KNOWN_CONFLICT);
        };
        sabotage.run();
    }

    // ---- the run

    private void assertViolated(Check check, BiConsumer<Simulation, Dice> script) {
        Throwable failure = simulate(check, script);
        while (failure != null && !(failure instanceof Check.Violation) && failure.getCause() != null) {
            failure = failure.getCause();
        }
        String text = String.valueOf(failure);
        assertEquals(check, assertInstanceOf(Check.Violation.class, failure, text).check, text);
    }

    /** Runs a script on a store that has all keys. */
    private @Nullable Throwable simulate(Check check, BiConsumer<Simulation, Dice> script) {
        boolean smallDisk =
                check == Check.FULL_DISK || check == Check.ASYNC_REFUSAL || check == Check.INDEPENDENT_WRITES;
        Configuration configuration = new Configuration(
                KeyUniverse.Shape.TEXT,
                KEYS,
                Configuration.Access.UNIFORM,
                Configuration.Content.RANDOM,
                check == Check.UPLOAD ? 3000 : 200,
                check == Check.EXPIRY ? 1 : 0,
                true,
                false,
                false,
                false,
                smallDisk ? 1 << 20 : check == Check.DISK_LIMIT ? Configuration.LIMIT : Configuration.LARGE_VOLUME,
                20_000,
                0,
                false,
                0.03,
                0,
                2);
        Scenario scenario = new Scenario(1, configuration, EnumSet.of(Operation.READER), List.of(), true);
        return Simulation.run(scenario, (started, itsDice) -> {
                    run = started;
                    dice = itsDice;
                    putAll();
                    script.accept(run, dice);
                })
                .failure();
    }

    private void putAll() {
        List<Effect> puts = IntStream.range(0, KEYS)
                .<Effect>mapToObj(key -> run.workload.put(key, dice))
                .toList();
        Writes.make(run, dice, writes -> writes.apply(puts));
        run.promises.sync();
        run.idle(Duration.ofSeconds(1));
    }

    private void repeat(Operation... operations) {
        for (int i = 0; i < MAX_TRIES; i++) {
            for (Operation operation : operations) {
                run.tolerating(() -> operation.run(run, dice));
                run.backups.collect();
                run.host.restartIfNeeded(dice);
            }
        }
    }

    // ---- a false model

    private void falsifyValues() {
        Value[] state = run.history.current();
        Arrays.setAll(
                state, key -> new Value(new byte[3], Value.NO_EXPIRY, state[key].minVersion, state[key].maxVersion));
    }

    private void withWrongValues(Operation... operations) {
        falsifyValues();
        repeat(operations);
    }

    private void withMissingKey(Operation operation) {
        run.history.current()[0] = null;
        repeat(operation);
    }

    private void readNextToAWrite() {
        Arrays.fill(run.history.current(), null);
        lie("snapshot", (store, in, truth) -> {
            throw new StoreFullException("a snapshot", 1, 0); // leaves it to the reads of the store
        });
        run.host.faults.crowded();
        Round round = new Round(run, dice);
        round.observe(dice.split(), false);
        run.idle(Duration.ofSeconds(1));
        round.finish();
    }

    private void acknowledgeWithoutWriting() {
        long version = run.history.lastVersion() + 1;
        run.history.commit(version, version, List.of(new Effect.Delete(0)), false);
        run.reader.catchUp();
    }

    private void crashWithWrongValues() {
        long version = run.history.lastVersion() + 1;
        falsifyValues();
        run.history.commit(version, version, List.of(), false); // not durable, so the crash is examined
        run.host.kill();
        run.host.restart(dice);
    }

    private void interruptAnUpdateWithWrongValues() {
        run.backups.checkpoint(dice);
        run.backups.awaitAll();
        falsifyValues();
        run.backups.crashWhileUpdating(dice);
    }

    private void loseAValueWithoutARepair() {
        run.backups.checkpoint(dice);
        run.backups.awaitAll();
        run.backups.repaired(new Value[KEYS]);
        repeat(Operation.CHECKPOINT, Operation.IDLE);
    }

    private void openWithWrongValues() {
        falsifyValues();
        SimulatedDirectory files = run.host.copy();
        for (int i = 0; i < MAX_TRIES; i++) {
            run.repairs.openDamaged(files, new Injury(run, run.host.copy(), dice));
        }
    }

    private void repairWithWrongValues() {
        falsifyValues();
        run.repairs.compare(
                run.store(),
                List.of(new RepairReport(run).dryRun(run.host.copy())),
                new Injury(run, run.host.copy(), dice));
    }

    private void loseASegmentUnnoticed() {
        run.store().merge();
        putAll();
        run.store().merge();
        SimulatedDirectory files = run.host.copy();
        Injury injury = new Injury(run, new SimulatedDirectory(), dice);
        Disks.list(files, ".hint").forEach(hint -> Disks.delete(files, hint));
        Disks.delete(
                files,
                run.store().stats().segments().stream()
                        .max(Comparator.comparingLong(SegmentStats::liveBytes))
                        .orElseThrow()
                        .fileName());
        Disks.delete(files, "MANIFEST");
        RepairReport report = new RepairReport(run);
        report.warnsOfNothingElse(report.dryRun(files), injury);
    }

    private void ignoreTheCompression() {
        run.host.switchCompression();
        run.promises.mergeAll(dice);
    }

    // ---- a store that lies

    private static <T> T lying(Class<T> type, T target, String method, Lie lie) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (proxy, called, in) -> {
            Truth truth = () -> {
                try {
                    return called.invoke(target, in);
                } catch (InvocationTargetException e) {
                    throw e.getCause();
                }
            };
            return called.getName().matches(method)
                    ? lie.call(target instanceof Stave store ? store : null, in, truth)
                    : truth.call();
        }));
    }

    private void lie(String method, Lie lie) {
        run.lie = store -> lying(Stave.class, store, method, lie);
    }

    private void withStatsOfTheMainStore(String method, Operation drill) {
        Stats stats = run.store().stats();
        withLie(method, (store, in, truth) -> stats, drill);
    }

    private void withLie(String method, Lie lie, Operation... operations) {
        lie(method, lie);
        repeat(operations);
    }

    private void withHealth(boolean writable, Operation... operations) {
        withLie(
                "health",
                (store, in, truth) -> new StoreHealth(
                        true, true, writable, true, store.health().disk(), List.of()),
                operations);
    }

    private void stopTheScrub() {
        for (int i = 0; i < MAX_TRIES; i++) {
            run.host.restart(dice);
            StoreInternals.scrubber(run.host.store()).close();
            Operation.LASTING_DAMAGE.run(run, dice);
        }
    }

    private static @Nullable Object leakAWriter(Stave store, Object[] arguments, Truth truth) throws Throwable {
        truth.call();
        return truth.call();
    }

    private static Object refuse() {
        throw new StoreFullException("a file", 1, 0);
    }

    private void acceptAnyChunk() {
        withLie(
                "beginUpload",
                (store, in, truth) -> lying(BlobUpload.class, (BlobUpload) truth.call(), "write", (s, i, t) -> null),
                Operation.MISUSE);
    }

    private void dropUnnoticed() {
        run.store().dropPrefix(new byte[] {-1});
        run.host.restart(dice);
    }

    private void neverThrowARefusal() {
        Lie lenient = (store, in, truth) -> {
            try {
                return truth.call();
            } catch (StoreFullException e) {
                return CompletableFuture.failedFuture(e);
            }
        };
        withLie("applyAsync", lenient, Operation.REOPEN, Operation.FILL_DISK);
    }

    private void ignoreIntervals() {
        WriteOptions unsynced = WriteOptions.defaults().durability(Durability.OS);
        Lie lazy = (store, in, truth) ->
                in[0] instanceof byte[] key ? store.put(key, (byte[]) in[1], unsynced) : truth.call();
        withLie("put", lazy, Operation.INTERVAL);
    }

    private void freezeCounters() {
        Stats frozen = run.store().stats();
        withLie("stats", (store, in, truth) -> frozen, Operation.COUNTERS);
    }

    private void reportOldSegments() {
        Stats before = run.store().stats();
        putAll();
        withLie("stats", (store, in, truth) -> before, Operation.SEGMENT_STATS);
    }

    private void reportAnotherMerge() {
        Lie twice = (store, in, truth) -> {
            store.merge();
            return truth.call();
        };
        withLie("merge", twice, Operation.REOPEN, Operation.LOAD, Operation.MERGE);
    }

    private void reportAnotherCheckpoint() {
        SimulatedDirectory target = new SimulatedDirectory();
        CheckpointReport report = StoreInternals.checkpoint(run.host.store(), run.host.access(target));
        Disks.delete(target, Disks.list(target, ".seg").get(0));
        run.reports.checkpointed(report, target, false, true);
    }

    private static @Nullable Object writeASegmentFirst(Stave store, Object[] arguments, Truth truth) throws Throwable {
        IntStream.range(0, 10).forEach(i -> store.put(new byte[1], new byte[400]));
        return truth.call();
    }

    private void repeatTheFirstRecoveryReport() {
        RecoveryReport first = run.store().recoveryReport();
        withLie("recoveryReport", (store, in, truth) -> first, Operation.REOPEN);
    }

    private void syncWhileIdle() {
        var unused = run.scheduler.start(() -> {
            for (int i = 0; i < 100; i++) {
                run.hardware.call(Fault.Call.FORCE, "a file", 0);
                run.scheduler.sleep(Duration.ofMillis(500).toNanos());
            }
        });
        run.promises.settle(dice);
    }

    private void ignoreTimeToLive() {
        Lie forever = (store, in, truth) -> store.put((byte[]) in[0], (byte[]) in[1]);
        withLie("put", forever, Operation.RELATIVE_EXPIRY);
    }

    private void forgetChunks() {
        Lie none = (store, in, truth) -> new TreeSet<Integer>();
        withLie(
                "resumeUpload",
                (store, in, truth) -> lying(BlobUpload.class, (BlobUpload) truth.call(), "chunks", none),
                Operation.UPLOAD);
    }

    private void countOtherKeys() {
        int[] calls = {0};
        withLie(
                "range|prefix",
                (store, in, truth) -> ++calls[0] == 2 ? store.prefix(new byte[] {1}) : truth.call(),
                Operation.COUNT);
    }

    private void clearInterrupts() {
        Lie clears = (store, in, truth) -> {
            boolean unused = Thread.interrupted();
            return truth.call();
        };
        withLie("put|apply", clears, Operation.INTERRUPT);
    }

    private void loseChanges() {
        repeat(Operation.FOLLOW);
        run.followers.pause();
        Lie lost = (store, in, truth) -> {
            throw new ChangesLostException(1, "lost");
        };
        withLie("changes", lost, Operation.FOLLOW);
    }

    private void forecastTooMuch() {
        withLie(
                "planMerge",
                (store, in, truth) -> new MergePlan(List.of(), 0, 1 << 20, List.of()),
                Operation.REOPEN,
                Operation.MERGE);
    }

    private void refuseMerges() {
        withLie("merge", (store, in, truth) -> (MergeReport) refuse(), Operation.FILL_DISK);
    }

    private Object readAllFirst(Stave store, Object[] in, Truth truth) throws Throwable {
        for (int i = 0; i < 50 * KEYS; i++) {
            run.hardware.readMapping();
        }
        return truth.call();
    }

    private void countAgainAfterEachWrite() {
        boolean[] written = {false};
        Lie slow = (store, in, truth) -> {
            boolean again = written[0];
            written[0] = in[0] instanceof Batch;
            return again && !written[0] ? readAllFirst(store, in, truth) : truth.call();
        };
        withLie("apply|range|prefix", slow, Operation.POLL_SIZE);
    }

    private void scanAtClose() {
        withLie("close", this::readAllFirst, Operation.SHORT_PROCESS);
    }

    private static Object writeBlobFirst(Stave store, Object[] in, Truth truth) throws Throwable {
        try (var writer = store.openWriter((byte[]) in[0], WriteOptions.defaults())) {
            writer.write(ByteBuffer.wrap((byte[]) in[2]));
            writer.write(ByteBuffer.wrap((byte[]) in[2]));
        }
        return truth.call();
    }

    // ---- faults that the simulation has not injected

    private StoreIOException injectedError() {
        run.host.disk().failAt(1, Fault.EIO.on(Fault.Call.LIST));
        try {
            throw new AssertionError("no error, but " + run.host.disk().list());
        } catch (IOException e) {
            return new StoreIOException("listing failed", e);
        }
    }

    private void throwAnotherErrorThanTheInjectedOne() {
        run.host.excuse(injectedError());
        run.host.excuse(new StoreIOException("reading failed", new IOException("Input/output error")));
    }

    private void hideAStrayFile() {
        withHealth(true);
        for (int i = 0; i < 5 * MAX_TRIES; i++) {
            Operation.LOAD.run(run, dice);
            run.repairs.damageAndRepair(dice, false);
        }
    }

    private void backUpAndEmpty(String directory) {
        while (run.generations.isEmpty()) {
            run.generations.create(dice);
        }
        SimulatedDirectory files = run.generations.files.directory(directory);
        Disks.list(files, "").forEach(name -> Disks.delete(files, name));
    }

    private void loseAnEarlierBackup() {
        backUpAndEmpty("backups");
        repeat(Operation.BACK_UP);
    }

    private void emptyTheRepository() {
        backUpAndEmpty("files");
        for (int i = 0; i < MAX_TRIES; i++) {
            run.repairs.damageAndRepair(dice, true);
        }
    }

    private void damageABackupUnnoticed() {
        SimulatedDirectory target = new SimulatedDirectory();
        StoreInternals.checkpoint(run.host.store(), run.host.access(target));
        target.flip(Disks.list(target, ".seg").get(0), 100);
        DamagedBackup.check(run, target, dice);
    }

    private void damageARunningStoreUnnoticed() {
        run.host.restartWithoutFaults(dice);
        run.host.disk().flip(Disks.list(run.host.disk(), ".seg").get(0), 70);
        new RepairReport(run).inspectRunningStore(dice);
    }

    private void leakAFile() {
        try {
            var unused = run.host.process().open("MANIFEST");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        run.host.restart(dice);
    }

    /** Returns the file of key 0. */
    private String putBlob() {
        Effect.Put large = run.workload.put(0, new byte[40_000], Value.NO_EXPIRY);
        Writes.make(run, dice, writes -> writes.putOne(large));
        run.idle(Duration.ofSeconds(1));
        List<String> blobs = Disks.list(run.host.disk(), ".blob");
        return blobs.get(blobs.size() - 1);
    }

    private void deleteBlobBeforeItsReplacementIsVisible() {
        Disks.delete(run.host.disk(), putBlob());
        long version = run.history.lastVersion() + 1;
        run.history.commit(version, version, List.of(new Effect.Delete(0)), false);
        for (int i = 0; i < MAX_TRIES; i++) {
            run.reader.refresh(0, dice, Runnable::run);
        }
    }

    private void damageABlob() {
        run.host.disk().flip(putBlob(), 1000);
        repeat(Operation.COMMANDS);
    }

    /** The scenario asks for the store's health between a failed update and its check. */
    private void loseTheBackupsFiles() {
        LastingDamage[] day = new LastingDamage[1];
        lie("health", (store, in, truth) -> {
            Disks.list(day[0].backup, "MANIFEST").forEach(name -> Disks.delete(day[0].backup, name));
            return truth.call();
        });
        for (int i = 0; i < MAX_TRIES; i++) {
            day[0] = new LastingDamage(run, dice);
            day[0].run();
        }
    }

    private void growAFileUnnoticed() {
        run.host.disk().damage("left.tmp", new byte[(int) Configuration.LIMIT]);
        putAll();
        run.host.restart(dice);
    }

    private void leaveATemporaryFile() {
        run.host.disk().damage("left.tmp", new byte[1]);
        repeat(Operation.SETTLE);
    }

    /** In its trailing zeros, which no checksum covers. */
    private void changeASealedSegment() {
        run.backups.checkpoint(dice);
        run.backups.awaitAll();
        SimulatedDirectory disk = run.host.disk();
        String first = Disks.list(disk, ".seg").get(0);
        byte[] content = Disks.read(disk, first);
        byte[] longer = Arrays.copyOf(content, content.length + 1);
        longer[content.length] = 1;
        disk.damage(first, longer);
        repeat(Operation.CHECKPOINT, Operation.IDLE);
    }
}
