package io.stave.server.cluster.node;

import io.stave.engine.io.DurableFiles;
import io.stave.server.cluster.machine.SmallFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * What this node remembers of the others, and they of it: when each was started last, and how far its logs were. A node
 * whose directory was put back to an older copy, or whose disk has dropped what it had confirmed, would vote for a
 * leader without acknowledged writes. So nodes tell each other what they remember before they exchange votes, and who
 * has forgotten something takes no part any more.
 */
public final class PeerMemory {

    private static final String FILE = "peers";

    /** Starts are noted at once, how far logs are after so long. */
    private static final long NOTED_NANOS = TimeUnit.SECONDS.toNanos(10);

    /**
     * How far the log of one of this node's replicas is.
     *
     * @param applied the last entry that is on the disk for good; a leader may still replace those behind it
     * @param last entry that is there; 0 if the log is not open
     */
    public record Log(long applied, long last) {}

    /**
     * What is known of a node.
     *
     * @param logs the last entries that it has said to have on its disk for good, by the names of its replicas
     */
    record Known(Run run, Map<String, Long> logs) {

        static final Known NOTHING = new Known(Run.NONE, Map.of());

        /** What it says now, without what it says less; who has forgotten something changes nothing. */
        Known with(Known now) {
            if (now.run.hasForgotten(run)) {
                return this;
            }
            Map<String, Long> latest = new HashMap<>(now.logs); // without replicas that it does not have any more
            latest.replaceAll((name, last) -> Math.max(last, logs.getOrDefault(name, 0L)));
            return new Known(now.run, latest);
        }
    }

    private final Path file;
    private final String self;
    private final Run run;
    private final Supplier<Map<String, Log>> logs;

    // Guarded by this.
    private final Map<String, Known> nodes = new TreeMap<>();
    private long noted = System.nanoTime();

    /**
     * Reads what was remembered before the start.
     *
     * @param self the name of this node
     * @param run its start
     * @param logs those of this node, by the names of its replicas
     */
    public PeerMemory(Path root, String self, Run run, Supplier<Map<String, Log>> logs) throws IOException {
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
        String[] words = line.split(" ");
        try {
            Map<String, Long> logs = new HashMap<>();
            for (int i = 2; i + 1 < words.length; i += 2) {
                logs.put(words[i], Long.parseLong(words[i + 1]));
            }
            return new Known(Run.parse(words[0], words[1]), logs);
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
    public MemoryExchange tell(String name) {
        Known known;
        synchronized (this) {
            known = nodes.getOrDefault(name, Known.NOTHING);
        }
        Map<String, Long> applied = new HashMap<>();
        logs.get().forEach((replica, log) -> applied.put(replica, log.applied()));
        return new MemoryExchange(new Known(run, applied), known, name);
    }

    /**
     * Takes note of what another node says of itself; that is on the disk when this returns.
     *
     * @return as {@link #forgotten}
     */
    public String hear(String name, MemoryExchange said) {
        if (said.sender() != null) {
            note(name, said.sender());
        }
        return forgotten(name, said);
    }

    /** What this node has forgotten, by what another one remembers; empty if nothing. */
    public String forgotten(String name, MemoryExchange said) {
        if (!said.receiverName().equals(self)) {
            return "";
        }
        Known remembered = said.receiver();
        if (run.hasForgotten(remembered.run)) {
            return "its directory is an older copy: " + name + " remembers a start of this node that it does not know";
        }
        Map<String, Log> own = logs.get();
        for (Map.Entry<String, Long> confirmed : remembered.logs.entrySet()) {
            Log log = own.get(confirmed.getKey());
            if (log != null && log.last() > 0 && log.last() < confirmed.getValue()) {
                return "its disk has lost entries that it had confirmed: " + name + " remembers entry "
                        + confirmed.getValue() + " of the log, and the last one here is " + log.last();
            }
        }
        return "";
    }

    private synchronized void note(String name, Known said) {
        Known before = nodes.getOrDefault(name, Known.NOTHING);
        Known now = before.with(said);
        nodes.put(name, now);
        if (!now.run.equals(before.run) || !now.equals(before) && System.nanoTime() - noted > NOTED_NANOS) {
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
            noted = System.nanoTime();
        }
    }

    /** Forgets nodes that are no members any more. */
    synchronized void keep(Collection<String> members) {
        nodes.keySet().retainAll(members);
    }
}
