package io.stave.server.cluster.node;

import io.stave.engine.io.DurableFiles;
import io.stave.server.cluster.machine.SmallFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Detects nodes that have lost Raft state. Each node persists the {@link StartHistory} and the log positions that its
 * peers last reported. A node that was restored from an older copy, or whose disk dropped synced writes, could help
 * elect a leader that lacks acknowledged writes. So nodes compare what they remember before they exchange votes, and
 * one that has lost state stops participating.
 */
public final class PeerMemory {

    private static final String FILE = "peers";

    /** How often log positions are saved. A peer's restart is saved at once. */
    private static final long SAVE_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(10);

    /**
     * The log position of one local replica.
     *
     * @param applied the last entry that is durable and final; a leader may still overwrite later ones
     * @param last the last entry present; 0 if the log is not open
     */
    public record Log(long applied, long last) {}

    /**
     * What is known about a node.
     *
     * @param logs the last index that it reported as durable and final, by replica id
     */
    record Known(StartHistory run, Map<String, Long> logs) {

        static final Known NOTHING = new Known(StartHistory.NONE, Map.of());

        /** Merges in a new report. Positions never go back, and a report from a node that has lost state is ignored. */
        Known with(Known now) {
            if (now.run.isMissing(run)) {
                return this;
            }
            Map<String, Long> latest = new HashMap<>(now.logs); // drops the replicas it no longer has
            latest.replaceAll((name, last) -> Math.max(last, logs.getOrDefault(name, 0L)));
            return new Known(now.run, latest);
        }
    }

    private final Path file;
    private final String self;
    private final StartHistory run;
    private final Supplier<Map<String, Log>> logs;

    // Guarded by this.
    private final Map<String, Known> nodes = new TreeMap<>();
    private long lastSaved = System.nanoTime();

    /**
     * Loads the saved memory.
     *
     * @param self this node's id
     * @param run this node's start history
     * @param logs this node's log positions, by replica id
     */
    public PeerMemory(Path root, String self, StartHistory run, Supplier<Map<String, Log>> logs) throws IOException {
        this.file = root.resolve(FILE);
        this.self = self;
        this.run = run;
        this.logs = logs;
        Properties lines = SmallFile.read(file);
        for (String name : lines.stringPropertyNames()) {
            nodes.put(name, decode(lines.getProperty(name)));
        }
    }

    private Known decode(String line) throws IOException {
        String[] words = line.split(" ", 0);
        try {
            Map<String, Long> logs = new HashMap<>();
            for (int i = 2; i + 1 < words.length; i += 2) {
                logs.put(words[i], Long.parseLong(words[i + 1]));
            }
            return new Known(StartHistory.parse(words[0], words[1]), logs);
        } catch (NumberFormatException | ArrayIndexOutOfBoundsException e) {
            throw new IOException(file + " is damaged", e);
        }
    }

    private static String encode(Known node) {
        StringBuilder line =
                new StringBuilder().append(node.run.number()).append(' ').append(node.run.idsAsText());
        new TreeMap<>(node.logs)
                .forEach((name, last) ->
                        line.append(' ').append(name).append(' ').append(last));
        return line.toString();
    }

    /** What this node tells a peer about itself, and what it remembers of that peer. */
    public MemoryExchange messageFor(String name) {
        Known known;
        synchronized (this) {
            known = nodes.getOrDefault(name, Known.NOTHING);
        }
        Map<String, Long> applied = new HashMap<>();
        logs.get().forEach((replica, log) -> applied.put(replica, log.applied()));
        return new MemoryExchange(new Known(run, applied), known, name);
    }

    /**
     * Records a peer's report about itself. A new start of that peer is durable on return.
     *
     * @return the same as {@link #detectLostState}
     */
    public String receive(String name, MemoryExchange exchange) {
        if (exchange.sender() != null) {
            remember(name, exchange.sender());
        }
        return detectLostState(name, exchange);
    }

    /** Describes the state that this node has lost, according to a peer's memory; empty if none. */
    public String detectLostState(String name, MemoryExchange exchange) {
        if (!exchange.receiverName().equals(self)) {
            return "";
        }
        Known remembered = exchange.receiver();
        if (run.isMissing(remembered.run)) {
            return "its directory is an older copy: " + name
                    + " remembers a start of this node that the directory has no record of";
        }
        Map<String, Log> own = logs.get();
        for (Map.Entry<String, Long> confirmed : remembered.logs.entrySet()) {
            Log log = own.get(confirmed.getKey());
            if (log != null && log.last() > 0 && log.last() < confirmed.getValue()) {
                return "its disk has lost entries that it had confirmed: " + name + " remembers entry "
                        + confirmed.getValue() + " of the log, but the last one here is " + log.last();
            }
        }
        return "";
    }

    private synchronized void remember(String name, Known exchange) {
        Known before = nodes.getOrDefault(name, Known.NOTHING);
        Known now = before.with(exchange);
        nodes.put(name, now);
        if (!now.run.equals(before.run)
                || (!now.equals(before) && System.nanoTime() - lastSaved > SAVE_INTERVAL_NANOS)) {
            StringBuilder lines = new StringBuilder();
            nodes.forEach((node, known) -> lines.append(node.replace(":", "\\:"))
                    .append(" = ")
                    .append(encode(known))
                    .append('\n'));
            try {
                DurableFiles.write(file, lines.toString());
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            lastSaved = System.nanoTime();
        }
    }
}
