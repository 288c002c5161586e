package io.stave.simulation;

import io.stave.engine.io.Fault.Call;
import io.stave.engine.io.SimulatedDirectory;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The speed of the disks and the state of the page cache, which all simulated processes share. */
final class Hardware {

    private static final Set<Call> CHANGES =
            EnumSet.of(Call.CREATE, Call.WRITE, Call.FORCE, Call.TRUNCATE, Call.RENAME, Call.DELETE, Call.FORCE_NAMES);
    private static final long CACHED_NANOS = 2_000;
    private static final long COLD_READ_NANOS = 100_000;

    private final Simulation run;
    private final VirtualScheduler scheduler;
    private final Configuration configuration;

    /** For each directory, the source of each file that is a hard link. The disks themselves hold copies. */
    private final Map<SimulatedDirectory, Map<String, SimulatedDirectory>> links = new IdentityHashMap<>();

    /** Stands for the source of a link whose name now has another file. */
    private final SimulatedDirectory replaced = new SimulatedDirectory();

    private long trace;
    private @Nullable Thread measured;
    private long reads;
    private long blobsCreated;
    private long changes;

    Hardware(Simulation run) {
        this.run = run;
        this.scheduler = run.scheduler;
        this.configuration = run.configuration;
    }

    /** Takes the time of a system call. */
    void call(Call call, String name, long position) {
        trace = ((trace * 31 + call.ordinal()) * 31 + name.hashCode()) * 31 + position + scheduler.nanos();
        if (call == Call.READ) {
            countRead();
        }
        scheduler.progressed();
        blobsCreated += call == Call.CREATE && name.endsWith(".blob") ? 1 : 0;
        boolean syncs = call == Call.FORCE || call == Call.FORCE_NAMES;
        if (syncs) {
            scheduler.sleep(configuration.fsyncNanos() / 2 + scheduler.nextInt(configuration.fsyncNanos()));
        } else {
            scheduler.spend(CACHED_NANOS);
        }
        if (CHANGES.contains(call) && !name.startsWith("STATS") && !name.startsWith("SCRUB")) {
            changes++;
            run.trace(() -> call + " " + name + (position == 0 ? "" : " at " + position));
        }
    }

    void readMapping() {
        countRead();
        scheduler.switchPoint();
    }

    void writeMapping() {
        run.reach(Milestone.MAPPED_APPEND);
    }

    void readColdPage() {
        countRead();
        scheduler.sleep(COLD_READ_NANOS);
    }

    /** {@code source} is null if the name now stands for another file. */
    void linked(SimulatedDirectory directory, String name, @Nullable SimulatedDirectory source) {
        if (source != null) {
            links.computeIfAbsent(directory, any -> new HashMap<>()).put(name, source);
        } else {
            links.getOrDefault(directory, new HashMap<>()).remove(name);
            links.values().forEach(others -> others.replace(name, directory, replaced));
        }
    }

    /** Whether a file began as a link, even if its source has been replaced since. */
    boolean wasLinked(SimulatedDirectory directory, String name) {
        return links.getOrDefault(directory, Map.of()).containsKey(name);
    }

    boolean isLink(SimulatedDirectory directory, String name, SimulatedDirectory source) {
        return links.getOrDefault(directory, Map.of()).get(name) == source && source.has(name);
    }

    boolean isPageCached() {
        return scheduler.nextInt(100) >= configuration.coldPercent();
    }

    boolean reportsResidency() {
        return !configuration.windows();
    }

    long volumeBytes() {
        return configuration.isLimited() ? Configuration.LARGE_VOLUME : configuration.volumeBytes();
    }

    /** Called after a process has made a file longer. */
    void grown(ProcessDirectory process) {
        run.host.limit.grown(process);
    }

    boolean lendsMappings() {
        return configuration.lendsMappings();
    }

    /** The number of calls that have changed or synced a file, except {@code STATS} and {@code SCRUB}. */
    long changes() {
        return changes;
    }

    long blobsCreated() {
        return blobsCreated;
    }

    /** A hash of all file operations so far, and of their times. */
    long trace() {
        return trace;
    }

    /** Returns how often the calling thread reads from a file or a mapping during a call. */
    long readsOf(Runnable call) {
        reads = 0;
        measured = Thread.currentThread();
        call.run();
        return reads;
    }

    private void countRead() {
        scheduler.progressed();
        reads += Thread.currentThread() == measured ? 1 : 0;
    }
}
