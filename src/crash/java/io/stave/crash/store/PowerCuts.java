package io.stave.crash.store;

import io.stave.RecoveryReport;
import io.stave.crash.check.History;
import io.stave.crash.check.Verifier;
import io.stave.crash.support.Namespace;
import io.stave.crash.support.Volume;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Scratch;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;

/**
 * Cuts power to a file system while a workload writes in SYNC mode, remounts it and verifies the store, a given number
 * of times. Runs in a {@link Namespace}. The journals are on another, unaffected file system.
 */
public final class PowerCuts {

    private static final long VOLUME_BYTES = 512L << 20;
    private static final int MIN_RUN_MILLIS = 50;
    private static final int MAX_RUN_MILLIS = 500;

    /** How long the threads keep running without a disk, to expose writes that became visible too early. */
    private static final int AFTERMATH_MILLIS = 30;

    private static final String EIO = "fsync failed: Input/output error";

    /** With this many cuts, at least one hits an fsync, where the threads spend most of their time. */
    private static final int MANY = 20;

    private final String fileSystem;
    private final int times;
    private final long seed;
    private final Path scratch;
    private final SplittableRandom random;
    private final History history = new History();

    private long cuts;
    private long bytesCut;
    private long dropped;
    private long orphans;
    private long refused;

    private PowerCuts(String fileSystem, int times, long seed, Path scratch) {
        this.fileSystem = fileSystem;
        this.times = times;
        this.seed = seed;
        this.scratch = scratch;
        this.random = new SplittableRandom(seed);
    }

    /** Arguments: file system, number of cuts, seed, and a directory for image and journals. */
    public static void main(String[] arguments) throws Exception {
        Path scratch = Path.of(arguments[3]);
        Volume made;
        try {
            made = Volume.format(arguments[0], scratch, VOLUME_BYTES);
        } catch (IOException e) {
            System.out.println(e.getMessage());
            System.exit(Namespace.CANNOT_MOUNT);
            return;
        }
        try (Volume volume = made) {
            new PowerCuts(arguments[0], Integer.parseInt(arguments[1]), Long.parseLong(arguments[2]), scratch)
                    .run(volume);
        } catch (Throwable e) {
            e.printStackTrace(System.out);
            System.exit(1);
        }
    }

    private void run(Volume volume) throws Exception {
        Path journals = Files.createDirectory(scratch.resolve("journals"));
        Settings settings = Settings.of(volume.path().resolve("store"), journals, seed);
        for (int cycle = 1; cycle <= times; cycle++) {
            settings = settings.epoch(cycle, Files.createDirectory(journals.resolve("" + cycle)));
            long cut = runAndCut(settings, volume);
            volume.unmount();
            volume.mount();
            history.absorb(settings.journals(), cut);
            count(
                    cycle % 2 == 0
                            ? Verifier.verify(settings.store(), settings.options(), history)
                            : Verifier.verifyCopy(
                                    settings.store(), volume.path().resolve("copy"), settings.options(), history));
            Scratch.deleteAll(settings.journals());
        }
        System.out.println("Power cut, " + fileSystem + ": " + times + " cuts; " + history + "; " + cuts + " tails of "
                + bytesCut + " bytes cut, " + dropped + " later segments dropped, " + orphans
                + " stray files; " + refused + " fsyncs failed with EIO; nothing lost. Seed " + seed);
        if (times >= MANY && refused == 0) {
            throw new AssertionError("no fsync failed");
        }
        if (history.acknowledged() < times) {
            throw new AssertionError("too few writes were acknowledged");
        }
    }

    private void count(RecoveryReport found) {
        cuts += found.cuts().size();
        bytesCut += found.cuts().stream()
                .mapToLong(RecoveryReport.Cut::bytesDropped)
                .sum();
        dropped += found.droppedSegments().size();
        orphans += found.strayFilesDeleted().size();
    }

    /** Returns the time of the power cut. */
    private long runAndCut(Settings settings, Volume volume) throws Exception {
        try (Jvm child = Jvm.start(Workload.class, List.of(), settings.toArguments())) {
            child.await(Run.killableAfter(settings));
            Thread.sleep(random.nextInt(MIN_RUN_MILLIS, MAX_RUN_MILLIS));
            if (!child.lines(Run.ERROR).isEmpty() || child.printed(Run.STOPPED)) {
                throw new AssertionError("Errors before the power cut:\n" + child.output());
            }
            long cut = volume.cut();
            child.await(Run.ERROR, Run.STOPPED); // no write succeeds any more
            Thread.sleep(AFTERMATH_MILLIS);
            int exit = child.kill();
            refused += child.lines(Run.STOPPED).stream().anyMatch(line -> line.contains(EIO)) ? 1 : 0;
            if (exit != Jvm.KILLED || child.printed(Run.VIOLATION)) {
                throw new AssertionError("Exit " + exit + ":\n" + child.output());
            }
            return cut;
        }
    }
}
