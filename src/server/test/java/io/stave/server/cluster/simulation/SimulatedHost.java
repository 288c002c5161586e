package io.stave.server.cluster.simulation;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Fault;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.cluster.simulation.RaftStorage.Snapshot;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The simulated host of a node: its own clocks, a disk, and a process that may die at any time. */
final class SimulatedHost {

    /** A replica's files: its data and its Raft log. */
    static final class Files {
        final List<PeerId> members;
        final RaftStorage log;
        SimulatedDirectory data;

        Files(List<PeerId> members, Snapshot begin) {
            this.members = members;
            log = new RaftStorage(begin);
            data = begin.data().afterCrash(CrashState.everything());
        }
    }

    private static final List<Fault> FAULTS = List.of(Fault.EIO, Fault.SHORT_WRITE, Fault.EIO_LATE);

    /** Clocks drift by up to 200 ppm, like those of real machines. */
    private static final double MAX_DRIFT = 2e-4;

    private final World world;
    private final double speed;

    /** The writes that the node accepted without a leader. */
    SimulatedDirectory handOffs = new SimulatedDirectory();

    /** By group id. */
    final TreeMap<Integer, Files> files = new TreeMap<>();

    /** The end of each period with a full disk, by its start. */
    private final TreeMap<Long, Long> fullPeriods = new TreeMap<>();

    /** Whether the disk fails while copying the next snapshot. */
    boolean failsToCopy;

    /** The error of this host's wall clock. */
    long clockErrorMillis;

    /** Whether the wall clock was ever stepped. */
    boolean wasSet;

    /** The monotonic clock at the start of the simulation. */
    private long nanosBefore;

    private long pausedUntil;
    private @Nullable Process process;

    SimulatedHost(World world) {
        this.world = world;
        this.speed = 1 + MAX_DRIFT * (2 * world.random.nextDouble() - 1);
        this.nanosBefore = TimeUnit.SECONDS.toNanos(world.random.nextInt(1_000_000));
    }

    void fillDisk(long millis) {
        fullPeriods.merge(world.now(), world.now() + TimeUnit.MILLISECONDS.toNanos(millis), Math::max);
    }

    /** Whether the disk was full at any time within an interval. */
    boolean wasFull(long from, long to) {
        return fullPeriods.headMap(to, true).values().stream().anyMatch(end -> end > from);
    }

    /** The running process, if any. */
    @Nullable
    Process process() {
        return process;
    }

    void run(@Nullable Process next) {
        process = next;
    }

    /** Pauses the host. Everything that falls due in the meantime runs when it resumes. */
    void pause(long millis) {
        pausedUntil = Math.max(pausedUntil, world.now() + TimeUnit.MILLISECONDS.toNanos(millis));
    }

    boolean isPaused() {
        return world.now() < pausedUntil;
    }

    /** Schedules an action by this host's clock. It runs only if its process is still alive. */
    void after(Process owner, long nanos, Runnable action) {
        world.after((long) (nanos / speed), () -> now(owner, action));
    }

    private void now(Process owner, Runnable action) {
        if (process != owner) {
            return;
        }
        if (isPaused()) {
            // Threads resume in any order.
            world.after(pausedUntil - world.now() + world.delay(0, 100_000), () -> now(owner, action));
        } else {
            action.run();
        }
    }

    /** The monotonic clock. */
    long nanos() {
        return nanosBefore + (long) (world.now() * speed);
    }

    /** Resets the monotonic clock, as a reboot does. */
    void reboot() {
        nanosBefore -= nanos() - TimeUnit.SECONDS.toNanos(10);
    }

    /** Makes one of the next disk writes fail. */
    void failDisk(Random random) {
        failsToCopy = true;
        List<Files> all = List.copyOf(files.values());
        all.get(random.nextInt(all.size()))
                .data
                .failAt(1 + random.nextInt(5), FAULTS.get(random.nextInt(FAULTS.size())));
    }

    /** Replaces the disk with an empty one, which is then filled from peers. */
    void loseDisk(Map<Integer, Files> next) {
        files.clear();
        files.putAll(next);
        handOffs = new SimulatedDirectory();
    }

    /** The hand-offs on disk that are waiting for a leader. */
    List<String> waiting() {
        SimulatedDirectory copy = handOffs.afterCrash(CrashState.everything());
        try (HandOffStore store =
                new HandOffStore(Path.of("copy"), 1 << 20, (path, options) -> Process.store(copy, options))) {
            store.open();
            return store.waiting(null, 9).stream()
                    .map(item ->
                            "accepted by " + item.node() + " at " + item.write().taken())
                    .toList();
        }
    }

    /** The clocks and timers that a process uses. */
    NodeHost machine(Process owner) {
        return new NodeHost() {
            @Override
            public long millis() {
                return Cluster.EPOCH_MILLIS + world.millis() + clockErrorMillis;
            }

            @Override
            public long nanos() {
                return SimulatedHost.this.nanos();
            }

            @Override
            public void schedule(long millis, Runnable step) {
                SimulatedHost.this.after(owner, TimeUnit.MILLISECONDS.toNanos(millis), step);
            }

            @Override
            public <T extends @Nullable Object> void completeOnTimeout(
                    CompletableFuture<T> response, long millis, T otherwise) {
                schedule(millis, () -> response.complete(otherwise));
            }

            @Override
            public boolean exists(Path path) {
                return true; // An empty directory does no harm.
            }

            private boolean isOpened;

            @Override
            public Stave open(Path directory, Options options) {
                if (isOpened) {
                    handOffs = handOffs.crash(CrashState.everything()); // The disk has failed.
                }
                isOpened = true;
                return Process.store(handOffs, options);
            }

            @Override
            public long usableBytes() {
                return wasFull(world.now(), world.now()) ? 1 << 20 : 1L << 40;
            }

            @Override
            public long totalBytes() {
                return 1L << 40;
            }
        };
    }
}
