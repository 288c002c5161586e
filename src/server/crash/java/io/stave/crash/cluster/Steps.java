package io.stave.crash.cluster;

import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * The steps that a node takes during a reconfiguration, as reported by the rules of {@code steps.btm}. A test can
 * observe them and hold a node just before one. Public because Byteman calls it.
 */
public final class Steps {

    /** While this file exists, steps are recorded in it. */
    static final String NOTED = "steps";

    /** This file lists the steps and occurrences before which a node blocks until the file is deleted. */
    static final String HOLD = "hold";

    /** Created by a held node; contains the step's name. */
    static final String HELD = "held";

    private static final Path DIRECTORY = Path.of(System.getProperty("stave.crash.switches", "no-switches"));

    /** Routine requests that nodes send continuously. */
    private static final Set<String> USUAL =
            Set.of("state", "members", "shards", "is-member", "hand-offs", "keep-hand-off", "find");

    // Guarded by the class: the latest hold list, and each step's count since it was read.
    private static List<String> orders = List.of();
    private static final Map<String, Integer> MET = new HashMap<>();

    private Steps() {}

    /** The line in {@link #HOLD} for the nth occurrence of a step. */
    static String order(String step, int nth) {
        return nth + " " + step;
    }

    private static synchronized boolean isMet(List<String> now, String name) {
        if (!now.equals(orders)) {
            orders = now;
            MET.clear();
        }
        return now.contains(order(name, MET.merge(name, 1, Integer::sum)));
    }

    /** Called before or after a node handles a peer's request. */
    public static void request(String when, String name) {
        if (!USUAL.contains(name)) {
            reach(when + " " + name);
        }
    }

    /** Called before a node syncs or deletes a file. */
    public static void file(String what, Path file) {
        reach(what + " " + file.getFileName());
    }

    /** Called before a node takes a step. */
    public static void reach(String step) {
        String name = step.replaceAll("[0-9]+", "#"); // shard, node or copy numbers
        try {
            if (Files.exists(DIRECTORY.resolve(NOTED))) {
                Path unused = Files.writeString(DIRECTORY.resolve(NOTED), name + "\n", StandardOpenOption.APPEND);
            }
            Path hold = DIRECTORY.resolve(HOLD);
            if (!Files.exists(hold)) {
                return;
            }
            if (isMet(Files.readAllLines(hold), name)) {
                Path held = Files.writeString(DIRECTORY.resolve(HELD), name, StandardOpenOption.CREATE_NEW);
                while (Files.exists(hold) && Files.exists(held)) {
                    TimeUnit.MILLISECONDS.sleep(1);
                }
            }
        } catch (FileAlreadyExistsException e) {
            // Another thread is held.
        } catch (IOException e) {
            // The file is being deleted.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
