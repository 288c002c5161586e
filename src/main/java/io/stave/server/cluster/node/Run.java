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
 * One start of a node, and those before it. If an older copy of the node's directory was put back, or its machine was
 * cloned, other nodes remember a start that the directory does not know.
 *
 * @param number how many there were, this one included; 0 if there was none
 * @param ids chosen at random, that of this start first, then of those before it
 */
public record Run(long number, List<Long> ids) {

    private static final String FILE = "run";

    /** So many starts are known by their ids. */
    private static final int KNOWN = 20;

    static final Run NONE = new Run(0, List.of());

    /**
     * Notes that the node with this directory is started.
     *
     * @throws IOException if that is not possible
     */
    public static Run begin(Path root) throws IOException {
        Path file = root.resolve(FILE);
        Properties last = SmallFile.read(file);
        try {
            Run before = parse(last.getProperty("number", "0"), last.getProperty("ids", ""));
            Stream<Long> ids = Stream.concat(
                    Stream.of(ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE)), before.ids.stream());
            Run run = new Run(1 + before.number, ids.limit(KNOWN).toList());
            DurableFiles.write(file, "number = " + run.number + "\nids = " + run.idsAsText() + "\n");
            return run;
        } catch (NumberFormatException e) {
            throw new IOException(file + " is damaged", e);
        }
    }

    static Run parse(String number, String ids) {
        return new Run(
                Long.parseLong(number),
                Arrays.stream(ids.split(","))
                        .filter(id -> !id.isEmpty())
                        .map(Long::parseLong)
                        .toList());
    }

    String idsAsText() {
        return ids.stream().map(String::valueOf).collect(Collectors.joining(","));
    }

    /** Whether this start does not know an earlier one of which somebody has heard. */
    boolean hasForgotten(Run heard) {
        long since = number - heard.number;
        return since < 0
                || heard.number > 0
                        && since < ids.size()
                        && !ids.get((int) since).equals(heard.ids.get(0));
    }
}
