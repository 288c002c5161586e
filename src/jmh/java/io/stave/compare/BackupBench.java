package io.stave.compare;

import io.stave.compare.Launcher.Ended;
import io.stave.compare.MedianTable.Row;
import io.stave.compare.peer.Peer;
import io.stave.compare.result.Measurement.Status;
import io.stave.compare.work.BackupSteps;
import io.stave.compare.work.BackupSteps.Step;
import io.stave.compare.work.Directories;
import io.stave.compare.work.Vmtouch;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;

/**
 * {@code ./bench backup}: a full backup, an incremental one and a restore, against RocksDB's BackupEngine. Every step
 * runs in a fresh JVM ({@link BackupSteps}), and the stores alternate in going first. Prints a Markdown table of
 * medians. Needs {@code vmtouch}.
 */
final class BackupBench {
    private static final String TIMED_HEAP = "64m";
    private static final String UNTIMED_HEAP = "2g";
    private static final List<String> CACHES = List.of(BackupSteps.COLD, "warm");

    private static final List<Row> ROWS = List.of(
            new Row("FULL.seconds", "full backup", "%.2f", " s"),
            new Row("FULL.cpuSeconds", "its CPU time", "%.2f", " s"),
            new Row("RESTORE.seconds", "restore", "%.2f", " s"),
            new Row("RESTORE.cpuSeconds", "its CPU time", "%.2f", " s"),
            new Row("INCREMENTAL.seconds", "backup after overwriting 1%", "%.2f", " s"),
            new Row("INCREMENTAL.callReadPercent", "read by system calls, share of the store", "%.2f", "%%"),
            new Row("INCREMENTAL.diskReadPercent", "read from disk", "%.2f", "%%"),
            new Row("INCREMENTAL.diskWrittenPercent", "written to disk", "%.2f", "%%"),
            new Row("FULL.storeMebibytes", "size of the store", "%,.0f", " MiB"));

    private final Arguments arguments;
    private final Path directory;
    private final long keys;
    private final MedianTable table;

    private BackupBench(Arguments arguments, Path directory, long keys) {
        this.arguments = arguments;
        this.directory = directory;
        this.keys = keys;
        this.table = new MedianTable(CACHES.stream()
                .flatMap(cache -> arguments.peers().stream().map(peer -> column(peer, cache)))
                .toList());
    }

    static void run(Arguments arguments) throws Exception {
        Path directory = ApplicationBench.prepare(arguments, "backup-");
        for (long keys : arguments.keys()) {
            BackupBench bench = new BackupBench(arguments, directory, keys);
            bench.measure();
            bench.table.print(String.format(Locale.ROOT, "%,d keys", keys), ROWS);
        }
    }

    private void measure() throws IOException, InterruptedException {
        List<Peer> peers = arguments.peers();
        for (Peer peer : peers) {
            runChild(Step.LOAD, peer, "", 0);
        }
        int revision = 0;
        for (int round = 0; round < arguments.rounds(); round++) {
            for (String cache : CACHES) {
                revision++;
                for (int turn = 0; turn < peers.size(); turn++) {
                    Peer peer = peers.get((round + turn) % peers.size());
                    for (Step step : List.of(Step.FULL, Step.INCREMENTAL, Step.RESTORE)) {
                        Path files = directory.resolve(peer.name());
                        try (Vmtouch locked = cache.equals(BackupSteps.COLD) ? null : Vmtouch.lock(files)) {
                            runChild(step, peer, cache, revision);
                        }
                    }
                    runChild(Step.VERIFY, peer, cache, revision);
                }
            }
        }
        for (Peer peer : peers) {
            Directories.delete(directory.resolve(peer.name()));
        }
    }

    private void runChild(Step step, Peer peer, String cache, int revision) throws IOException, InterruptedException {
        Ended ended = new Launcher(arguments, directory.resolve("errors"))
                .run(
                        BackupSteps.class,
                        step == Step.LOAD || step == Step.VERIFY ? UNTIMED_HEAP : TIMED_HEAP,
                        BackupSteps.arguments(step, peer, directory.resolve(peer.name()), keys, cache, revision));
        if (ended.status() != Status.OK) {
            throw new IOException(peer.name() + " failed in step " + step + ": " + ended.reason());
        }
        System.err.println(peer.name() + " " + step + " " + cache + " " + ended.figures());
        ended.figures().forEach((name, value) -> table.add(column(peer, cache), step + "." + name, value));
    }

    private static String column(Peer peer, String cache) {
        return peer.title() + ", " + cache;
    }
}
