package io.stave.compare;

import static io.stave.compare.work.Results.secondsSince;

import io.stave.compare.peer.LimitPeer;
import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Peer;
import io.stave.compare.peer.Peers;
import io.stave.compare.peer.WriteMethod;
import io.stave.compare.result.Measurement;
import io.stave.compare.result.Measurement.Status;
import io.stave.compare.work.Context;
import io.stave.compare.work.Directories;
import io.stave.compare.work.FillWorkload;
import io.stave.compare.work.PhasedWorkload;
import io.stave.compare.work.Workload;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Runs {@link PhasedWorkload}s on one store per peer, which is filled once and shared by all rounds. No load separates
 * the measurements of a round, which matters because a disk's speed can change within minutes.
 */
final class SharedStores {
    /** Disk space per store and byte of data, with room for garbage. */
    private static final double SPACE_AMPLIFICATION = 1.6;

    private final Arguments arguments;
    private final Launcher launcher;
    private final Path root;
    private final long keys;
    private final int valueBytes;
    private final long memoryBytes;
    private final Map<Peer, Launcher.Ended> filled = new HashMap<>();

    /** Receives each measurement as soon as it ends. */
    interface Recorder {
        void record(Measurement measurement) throws IOException;
    }

    SharedStores(Arguments arguments, Launcher launcher, Path root, long keys, int valueBytes) {
        this.arguments = arguments;
        this.launcher = launcher;
        this.root = root;
        this.keys = keys;
        this.valueBytes = valueBytes;
        memoryBytes = arguments.memoryMebibytes() << 20;
    }

    void run(PhasedWorkload work, Recorder recorder, PrintStream out) throws IOException, InterruptedException {
        List<Peer> peers = arguments.peers().stream()
                .filter(peer -> work.refuses(peer) == null)
                .toList();
        String obstacle = obstacle(work, peers);
        if (obstacle != null) {
            for (Peer peer : peers) {
                recorder.record(measurement(0, work, peer, 0, Launcher.Ended.badly(Status.SKIPPED, obstacle)));
            }
            return;
        }
        Map<Peer, Launcher.Ended> prepared = new HashMap<>();
        for (Peer peer : owners(peers)) {
            long start = System.nanoTime();
            prepared.put(peer, prepare(work, peer));
            out.printf(Locale.ROOT, "prepared %s for %s (%.1f s)%n", peer.name(), work.name(), secondsSince(start));
        }
        if (work.beyondMemory() && work.mode() == Mode.UNFORCED) {
            // Only reads depend on which files a hypervisor has cached.
            for (Peer peer : owners(peers)) {
                MemoryCgroup.readFromDisk(context(work, peer, 0).directory());
            }
        }
        for (int round = 0; round < arguments.rounds(); round++) {
            for (Peer peer : Coordinator.inTurn(peers, round)) {
                long start = System.nanoTime();
                Launcher.Ended preparation = prepared.get(owner(peer));
                Launcher.Ended ended = preparation.status() == Status.OK
                        ? measure(work, context(work, peer, round))
                        : Launcher.Ended.badly(preparation.status(), "filling the store: " + preparation.reason());
                recorder.record(measurement(round, work, peer, secondsSince(start), ended));
            }
        }
    }

    /** Why the workload cannot run here, or null. Checked first, because filling the stores takes minutes. */
    private String obstacle(PhasedWorkload work, List<Peer> peers) throws IOException {
        if (!work.beyondMemory()) {
            return null;
        }
        long missing =
                owners(peers).stream().filter(peer -> !filled.containsKey(peer)).count();
        long needed = (long) (SPACE_AMPLIFICATION * missing * keys * valueBytes);
        if (Files.getFileStore(arguments.directory()).getUsableSpace() < needed) {
            return "needs " + (needed >> 20) + " MiB of free disk space";
        }
        try {
            MemoryCgroup.create(memoryBytes).close();
            return null;
        } catch (IOException e) {
            return "cannot create a memory cgroup, which usually requires root on Linux ("
                    + e.getClass().getSimpleName() + ")";
        }
    }

    private Launcher.Ended prepare(PhasedWorkload work, Peer peer) throws IOException, InterruptedException {
        Context context = context(work, peer, 0);
        if (!filled.containsKey(peer)) {
            Files.createDirectories(context.directory());
            filled.put(peer, launcher.run(FillWorkload.FILL.name(), context));
        }
        Launcher.Ended ended = filled.get(peer);
        if (ended.status() == Status.OK && work.needs() == Workload.Needs.OVERWRITTEN && peer.needsAging()) {
            ended = launcher.run(FillWorkload.AGE.name(), context);
        }
        MemoryCgroup.evict(context.directory()); // makes room for the next store
        return ended;
    }

    private Launcher.Ended measure(PhasedWorkload work, Context context) throws IOException, InterruptedException {
        Directories.sync(root);
        if (!work.beyondMemory()) {
            return launcher.run(work.name(), context);
        }
        MemoryCgroup.evict(context.directory());
        try (MemoryCgroup cgroup = MemoryCgroup.create(memoryBytes)) {
            return launcher.run(work.name(), context, cgroup);
        }
    }

    /** The bare reads use Stave's files. */
    private static Peer owner(Peer peer) {
        return peer instanceof LimitPeer ? Peers.named(Peers.STAVE) : peer;
    }

    private static List<Peer> owners(List<Peer> peers) {
        return peers.stream().map(SharedStores::owner).distinct().toList();
    }

    private Context context(PhasedWorkload work, Peer peer, int round) {
        return new Context(
                peer,
                WriteMethod.PUT,
                root.resolve(owner(peer).name()),
                keys,
                valueBytes,
                arguments.seconds(),
                Coordinator.SEED + round,
                work.beyondMemory() ? memoryBytes : 0);
    }

    private Measurement measurement(int round, Workload work, Peer peer, double seconds, Launcher.Ended ended) {
        return new Measurement(
                round,
                work.name(),
                peer.name(),
                WriteMethod.PUT.name(),
                keys,
                valueBytes,
                ended.status(),
                ended.reason(),
                seconds,
                ended.figures());
    }
}
