package io.stave.crash;

import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * What a node does one after the other while a cluster is changed: rules of {@code steps.btm} tell each step here. A
 * test learns them, and may hold a node just before one of them. Public, for Byteman calls it.
 */
public final class Steps {

    /** While this file is there, steps are noted in it. */
    static final String NOTED = "steps";

    /** This file names the step before which a node is held, at which occurrence, until the file is gone. */
    static final String HOLD = "hold";

    /** Is made by the node that is held. */
    static final String HELD = "held";

    private static final Path DIRECTORY = Path.of(System.getProperty("stave.crash.switches", "no-switches"));

    /** Requests that nodes send all the time, whatever happens. */
    private static final Set<String> USUAL =
            Set.of("state", "members", "shards", "is-member", "hand-offs", "keep-hand-off", "find");

    /** How often the step has come before which this node is to be held. Guarded by the class. */
    private static int met;

    private Steps() {}

    /** What {@link #HOLD} has for the nth occurrence of a step. */
    static String order(String step, int nth) {
        return nth + " " + step;
    }

    private static synchronized void forget() {
        met = 0;
    }

    private static synchronized boolean isMet(String order, String name) {
        if (!order.endsWith(" " + name)) {
            return false;
        }
        met++;
        return order.equals(order(name, met));
    }

    /** A node is about to answer a request of another one, or has done what it asks. */
    public static void request(String when, String name) {
        if (!USUAL.contains(name)) {
            reach(when + " " + name);
        }
    }

    /** A node is about to force or delete a file. */
    public static void file(String what, Path file) {
        reach(what + " " + file.getFileName());
    }

    /** A node is about to do something. */
    public static void reach(String step) {
        String name = step.replaceAll("[0-9]+", "#"); // of a shard, a node or a copy
        try {
            if (Files.exists(DIRECTORY.resolve(NOTED))) {
                Path unused = Files.writeString(DIRECTORY.resolve(NOTED), name + "\n", StandardOpenOption.APPEND);
            }
            Path hold = DIRECTORY.resolve(HOLD);
            if (!Files.exists(hold)) {
                forget();
            } else if (isMet(Files.readString(hold), name)) {
                Path unused = Files.createFile(DIRECTORY.resolve(HELD));
                while (Files.exists(hold)) {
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
