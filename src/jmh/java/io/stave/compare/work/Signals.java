package io.stave.compare.work;

import java.io.PrintStream;

/** The protocol from a workload process to its parent: lines on standard output, which libraries must not write to. */
public final class Signals {
    /** The prefix of the result line. */
    public static final String RESULT = "RESULT ";

    /** The line that says that a process may be killed now. */
    public static final String READY = KilledWorkload.READY;

    private static PrintStream out = System.out;

    private Signals() {}

    /** Reserves standard output for signals and redirects all other output to standard error. */
    public static void own() {
        out = System.out;
        System.setOut(System.err);
    }

    /** Sends a line to the parent. */
    public static void say(String line) {
        out.println(line);
        out.flush();
    }
}
