package io.stave.compare;

import io.stave.compare.peer.DurabilityGuarantee;
import io.stave.compare.peer.LimitPeer;
import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Peer;
import io.stave.compare.peer.Peers;
import io.stave.compare.peer.WriteMethod;
import io.stave.compare.result.Fairness;
import io.stave.compare.result.Measurement;
import io.stave.compare.result.Measurement.Status;
import io.stave.compare.result.Run;
import io.stave.compare.work.Context;
import io.stave.compare.work.Directories;
import io.stave.compare.work.PhasedWorkload;
import io.stave.compare.work.Workload;
import io.stave.compare.work.Workloads;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Runs the selected workloads against all peers, round by round, and saves the results after each peer. */
final class Coordinator {
    static final long SEED = 20_260_101;

    /** Chooses among the combinations of a run's arguments. */
    interface Selection {
        Selection ALL = (work, peer, way) -> true;

        boolean includes(String work, String peer, WriteMethod way);
    }

    /** Saves the results so far. */
    interface Checkpoint {
        void save(Run run) throws IOException;
    }

    private final Arguments arguments;
    private final Selection selection;
    private final PrintStream out;
    private final List<Measurement> measurements = new ArrayList<>();
    private final Path scratch;
    private final Launcher launcher;

    Coordinator(Arguments arguments, Selection selection, PrintStream out) throws IOException {
        this.selection = selection;
        this.arguments = arguments;
        this.out = out;
        Files.createDirectories(arguments.directory());
        scratch = Files.createTempDirectory(arguments.directory(), "stores-");
        launcher = new Launcher(arguments, scratch.resolve("stderr"));
    }

    Run run(Checkpoint checkpoint) throws IOException, InterruptedException {
        Map<String, String> facts = new LinkedHashMap<>(Machine.facts(arguments.directory()));
        facts.put("release", Peers.named(Peers.STAVE).version().replace("-SNAPSHOT", ""));
        facts.putAll(arguments.facts());
        Run run = new Run(facts, peerFacts(), measurements);
        Thread interrupted = new Thread(() -> Directories.deleteQuietly(scratch));
        Runtime.getRuntime().addShutdownHook(interrupted);
        try {
            for (int round = 0; round < arguments.rounds(); round++) {
                for (long keys : arguments.keys()) {
                    for (int valueBytes : arguments.values()) {
                        for (Peer peer : inTurn(arguments.peers(), round)) {
                            new Chain(round, peer, keys, valueBytes).run();
                            checkpoint.save(run);
                        }
                    }
                }
            }
            for (long keys : arguments.keys()) {
                for (int valueBytes : arguments.values()) {
                    runPhased(keys, valueBytes, run, checkpoint);
                }
            }
        } finally {
            Directories.delete(scratch);
            Runtime.getRuntime().removeShutdownHook(interrupted);
        }
        return run;
    }

    private void runPhased(long keys, int valueBytes, Run run, Checkpoint checkpoint)
            throws IOException, InterruptedException {
        Path root = scratch.resolve("shared");
        SharedStores stores = new SharedStores(arguments, launcher, root, keys, valueBytes);
        SharedStores.Recorder recorder = measurement -> {
            measurements.add(measurement);
            out.println(Progress.line(measurement));
            checkpoint.save(run);
        };
        for (Workload work : arguments.works()) {
            if (work instanceof PhasedWorkload phased) {
                stores.run(phased, recorder, out);
            }
        }
        Directories.delete(root);
    }

    /**
     * Rotates the peers each round and reverses every other round, so that no peer always runs first or after the same
     * one.
     */
    static <T> List<T> inTurn(List<T> all, int round) {
        List<T> turned = new ArrayList<>(all);
        Collections.rotate(turned, -round);
        if (round % 2 == 1 && !turned.isEmpty()) {
            Collections.reverse(turned.subList(1, turned.size()));
        }
        return turned;
    }

    private Map<String, Run.PeerFacts> peerFacts() {
        Map<String, Run.PeerFacts> facts = new LinkedHashMap<>();
        for (Peer peer : arguments.peers()) {
            facts.put(
                    peer.name(),
                    new Run.PeerFacts(
                            peer.title(),
                            peer.version(),
                            String.valueOf(peer.promise(Mode.FORCED)),
                            String.valueOf(peer.promise(Mode.UNFORCED)),
                            peer.verifiesOnGet(),
                            peer.zeroCopyGet(),
                            peer.jvmFlags(),
                            peer.settings()));
        }
        return facts;
    }

    /** The workloads of one peer for one data size, in order. */
    private final class Chain {
        private final int round;
        private final Peer peer;
        private final long keys;
        private final int valueBytes;
        private final Path loaded;

        /** Why there is no loaded store: empty if there is one, null before the load was attempted. */
        private String noStore;

        Chain(int round, Peer peer, long keys, int valueBytes) {
            this.round = round;
            this.peer = peer;
            this.keys = keys;
            this.valueBytes = valueBytes;
            loaded = scratch.resolve(peer.name());
        }

        void run() throws IOException, InterruptedException {
            for (Workload work : arguments.works()) {
                if (!takesPart(work)) {
                    continue;
                }
                for (WriteMethod way : work.ways(peer)) {
                    if (!selection.includes(work.name(), peer.name(), way)) {
                        continue;
                    }
                    String why = whyNot(work);
                    if (why != null) {
                        keep(work.name(), way, 0, Launcher.Ended.badly(Status.SKIPPED, why));
                    } else if (work.name().equals(Workloads.LOAD)) {
                        load(work, way);
                    } else if (work.needs() == Workload.Needs.EMPTY || peer instanceof LimitPeer) {
                        measureEmpty(work, way);
                    } else {
                        measureLoaded(work, way);
                    }
                }
            }
            Directories.delete(loaded);
        }

        private boolean takesPart(Workload work) {
            return !(work instanceof PhasedWorkload)
                    && (peer.only().isEmpty() || peer.only().contains(work.name()))
                    && (!(peer instanceof LimitPeer) || work.hasLimit());
        }

        private String whyNot(Workload work) {
            DurabilityGuarantee promise = peer.promise(work.mode());
            if (!Fairness.admits(work.mode(), promise)) {
                return work.mode() == Mode.FORCED ? "does not fsync" : "always fsyncs";
            }
            String refusal = work.refuses(peer);
            return refusal != null ? refusal : launcher.obstacle(peer);
        }

        /** The store loaded with the default write method is the one that all other workloads use. */
        private void load(Workload work, WriteMethod way) throws IOException, InterruptedException {
            if (peer instanceof LimitPeer || way != peer.ways().get(0)) {
                measureEmpty(work, way);
            } else {
                noStore = problem(work.name(), measure(work, way, loaded));
            }
        }

        /** Runs the load although it was not selected, only for the store that it leaves. */
        private void prepare() throws IOException, InterruptedException {
            Files.createDirectories(loaded);
            Context withoutWarmUp = new Context(peer, peer.ways().get(0), loaded, keys, valueBytes, 0, SEED + round, 0);
            noStore = problem(Workloads.LOAD, launcher.run(Workloads.LOAD, withoutWarmUp));
        }

        private static String problem(String work, Launcher.Ended ended) {
            return ended.status() == Status.OK ? "" : "its " + work + " " + ended.status() + ": " + ended.reason();
        }

        private void measureEmpty(Workload work, WriteMethod way) throws IOException, InterruptedException {
            Path empty = scratch.resolve(peer.name() + "-empty");
            measure(work, way, empty);
            Directories.delete(empty);
        }

        private void measureLoaded(Workload work, WriteMethod way) throws IOException, InterruptedException {
            if (noStore == null) {
                prepare();
            }
            if (!noStore.isEmpty()) {
                keep(work.name(), way, 0, Launcher.Ended.badly(Status.FAILED, noStore));
                return;
            }
            if (work.killed() != null) {
                Launcher.Ended ended = launcher.kill(work.killed().name(), context(way, loaded));
                if (ended.status() != Status.OK) {
                    keep(work.name(), way, 0, ended);
                    return;
                }
            }
            measure(work, way, loaded);
        }

        private Launcher.Ended measure(Workload work, WriteMethod way, Path directory)
                throws IOException, InterruptedException {
            Files.createDirectories(directory);
            Directories.sync(scratch);
            long start = System.nanoTime();
            Launcher.Ended ended = launcher.run(work.name(), context(way, directory));
            keep(work.name(), way, (System.nanoTime() - start) / 1e9, ended);
            return ended;
        }

        private Context context(WriteMethod way, Path directory) {
            return new Context(peer, way, directory, keys, valueBytes, arguments.seconds(), SEED + round, 0);
        }

        private void keep(String work, WriteMethod way, double seconds, Launcher.Ended ended) {
            Measurement measurement = new Measurement(
                    round,
                    work,
                    peer.name(),
                    way.name(),
                    keys,
                    valueBytes,
                    ended.status(),
                    ended.reason(),
                    seconds,
                    ended.figures());
            measurements.add(measurement);
            out.println(Progress.line(measurement));
        }
    }
}
