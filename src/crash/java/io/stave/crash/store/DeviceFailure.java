package io.stave.crash.store;

import io.stave.crash.check.History;
import io.stave.crash.check.Verifier;
import io.stave.crash.support.Namespace;
import io.stave.crash.support.Volume;
import io.stave.crashtest.runner.Jvm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;

/**
 * Makes the kernel fail an fsync while a workload writes in SYNC mode. The file system is in an image on a tmpfs, which
 * is then filled up, as can happen to a thinly provisioned volume. Writes still fit in the page cache, and the next
 * fsync gets the device error. Runs in a {@link Namespace}; the journals are on another file system.
 *
 * <p>The loop device reports success for a request that was only partly written, so its requests are limited to one
 * page: {@link Volume#shortRequests}.
 */
public final class DeviceFailure {

    private static final long BACKING_BYTES = 256L << 20;
    private static final long VOLUME_BYTES = 512L << 20;
    private static final int MIN_RUN_MILLIS = 100;
    private static final int MAX_RUN_MILLIS = 500;

    /** How long the threads keep using a stopped store; readers must be unaffected. */
    private static final int AFTERMATH_MILLIS = 200;

    /** The store's message regardless of errno: Linux reports a full device as ENOSPC or EIO. */
    private static final String FORCE = "fsync failed";

    private DeviceFailure() {}

    /** Arguments: file system, number of failures, seed, and a directory for the tmpfs and journals. */
    public static void main(String[] arguments) throws Exception {
        Path scratch = Path.of(arguments[3]);
        Volume tmpfs;
        try {
            tmpfs = Volume.tmpfs(scratch, BACKING_BYTES);
        } catch (IOException e) {
            System.out.println(e.getMessage());
            System.exit(Namespace.CANNOT_MOUNT);
            return;
        }
        try (tmpfs;
                Volume volume = Volume.format(arguments[0], tmpfs.path(), VOLUME_BYTES)) {
            try {
                volume.shortRequests();
            } catch (IOException e) {
                System.out.println("cannot limit the loop device's request size: " + e.getMessage());
                System.exit(Namespace.CANNOT_MOUNT);
            }
            run(arguments[0], Integer.parseInt(arguments[1]), Long.parseLong(arguments[2]), tmpfs, volume);
        } catch (Throwable e) {
            e.printStackTrace(System.out);
            System.exit(1);
        }
    }

    private static void run(String fileSystem, int times, long seed, Volume tmpfs, Volume volume) throws Exception {
        Path journals = Files.createDirectory(tmpfs.path().resolveSibling("journals"));
        SplittableRandom random = new SplittableRandom(seed);
        History history = new History();
        Settings settings = Settings.of(volume.path().resolve("store"), journals, seed);
        for (int cycle = 1; cycle <= times; cycle++) {
            settings = settings.epoch(cycle, Files.createDirectory(journals.resolve("" + cycle)));
            Path filler = tmpfs.path().resolve("filler");
            runAndFail(settings, filler, random.nextInt(MIN_RUN_MILLIS, MAX_RUN_MILLIS));
            Files.delete(filler);
            volume.unmount();
            volume.mount();
            volume.shortRequests();
            history.absorb(settings.journals(), History.NO_CUT);
            Verifier.verify(settings.store(), settings.options(), history);
        }
        System.out.println("The kernel failed an fsync on " + fileSystem + ": " + times + " times; " + history
                + "; nothing lost. Seed " + seed);
        if (history.acknowledged() < times) {
            throw new AssertionError("too few writes were acknowledged");
        }
    }

    private static void runAndFail(Settings settings, Path filler, int millis) throws Exception {
        try (Jvm child = Jvm.start(Workload.class, List.of(), settings.toArguments())) {
            child.await(Run.killableAfter(settings));
            Thread.sleep(millis);
            if (child.printed(Run.ERROR) || child.printed(Run.STOPPED)) {
                throw new AssertionError("Errors before the disk failed:\n" + child.output());
            }
            Volume.crowd(filler);
            child.await(Run.STOPPED);
            Thread.sleep(AFTERMATH_MILLIS);
            int exit = child.kill();
            boolean byFsync = child.lines(Run.STOPPED).get(0).contains(FORCE);
            if (exit != Jvm.KILLED || !byFsync || child.printed(Run.VIOLATION)) {
                throw new AssertionError("Exit " + exit + ":\n" + child.output());
            }
        }
    }
}
