package io.stave.compare.application;

import io.stave.compare.result.Json;
import io.stave.compare.work.Results;
import io.stave.compare.work.Signals;
import java.nio.file.Path;
import java.util.List;

/**
 * The child process that runs one round on one store. It prints the results on one line, or fails with a stack trace.
 */
public final class ApplicationChild {
    private ApplicationChild() {}

    /** {@return its arguments, in the order that {@link #main} reads them} */
    public static List<String> arguments(Engine engine, Path directory, int keys, double seconds) {
        return List.of(engine.name(), directory.toString(), Integer.toString(keys), Double.toString(seconds));
    }

    /** Runs the round. */
    public static void main(String[] args) {
        Signals.own();
        try {
            Results results = ApplicationWorkloads.run(
                    Engine.valueOf(args[0])::open,
                    Path.of(args[1]),
                    Integer.parseInt(args[2]),
                    Double.parseDouble(args[3]));
            Signals.say(Signals.RESULT + Json.write(results.all(), false));
        } catch (Throwable e) {
            e.printStackTrace();
            // Threads that a store left behind must not keep a failed process alive.
            System.exit(1);
        }
    }
}
