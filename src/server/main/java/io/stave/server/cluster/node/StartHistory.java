package io.stave.server.cluster.node;

import io.stave.engine.io.DurableFiles;
import io.stave.server.cluster.machine.SmallFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The history of a node's starts. If its directory was restored from an older copy, or its machine was cloned, peers
 * remember a start that is missing from this history.
 *
 * @param number the number of starts, including the current one; 0 if none
 * @param ids a random id for each recent start, newest first
 */
public record StartHistory(long number, List<Long> ids) {

    private static final String FILE = "run";

    private static final int MAX_IDS = 20;

    static final StartHistory NONE = new StartHistory(0, List.of());

    /**
     * Durably records a new start of the node in this directory.
     *
     * @throws IOException if it cannot be recorded
     */
    public static StartHistory recordStart(Path root) throws IOException {
        Path file = root.resolve(FILE);
        Properties last = SmallFile.read(file);
        try {
            StartHistory before = parse(last.getProperty("number", "0"), last.getProperty("ids", ""));
            Stream<Long> ids = Stream.concat(
                    Stream.of(ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE)), before.ids.stream());
            StartHistory run =
                    new StartHistory(1 + before.number, ids.limit(MAX_IDS).toList());
            DurableFiles.write(file, "number = " + run.number + "\nids = " + run.idsAsText() + "\n");
            return run;
        } catch (NumberFormatException e) {
            throw new IOException(file + " is damaged", e);
        }
    }

    static StartHistory parse(String number, String ids) {
        return new StartHistory(
                Long.parseLong(number),
                Arrays.stream(ids.split(","))
                        .filter(id -> !id.isEmpty())
                        .map(Long::parseLong)
                        .toList());
    }

    String idsAsText() {
        return ids.stream().map(String::valueOf).collect(Collectors.joining(","));
    }

    /** Whether this history lacks a start that a peer remembers. */
    boolean isMissing(StartHistory remembered) {
        long since = number - remembered.number;
        return since < 0
                || (remembered.number > 0
                        && since < ids.size()
                        && !ids.get((int) since).equals(remembered.ids.get(0)));
    }
}
