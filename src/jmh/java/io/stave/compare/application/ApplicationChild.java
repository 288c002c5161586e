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
    /** What the process does. */
    public enum Job {
        ALL_WORKLOADS,
        PREPARE_FIRST_MINUTE,
        FIRST_MINUTE,
        REPLICA,
        CACHE,
        LOG,
        COLD
    }

    private ApplicationChild() {}

    /** {@return its arguments, in the order that {@link #main} reads them} */
    public static List<String> arguments(Job job, Engine engine, Path directory, int keys, double seconds) {
        return List.of(
                job.name(), engine.name(), directory.toString(), Integer.toString(keys), Double.toString(seconds));
    }

    /** Runs the round. */
    public static void main(String[] args) {
        Signals.own();
        try {
            Engine engine = Engine.valueOf(args[1]);
            ApplicationWorkloads.Opener opener = engine::open;
            Path directory = Path.of(args[2]);
            int keys = Integer.parseInt(args[3]);
            double seconds = Double.parseDouble(args[4]);
            Results results = switch (Job.valueOf(args[0])) {
                case ALL_WORKLOADS -> ApplicationWorkloads.run(opener, directory, keys, seconds);
                case PREPARE_FIRST_MINUTE -> FirstMinute.prepare(opener, directory, keys);
                case FIRST_MINUTE -> FirstMinute.run(opener, directory, keys, seconds);
                case CACHE -> YoungDataWorkloads.cache(engine, directory, keys);
                case LOG -> YoungDataWorkloads.log(engine, directory, keys);
                case COLD -> new ColdWorkloads(engine, directory, keys).run();
                case REPLICA -> ReplicaWorkloads.run(engine, directory, keys, seconds);
            };
            Signals.say(Signals.RESULT + Json.write(results.all(), false));
        } catch (Throwable e) {
            e.printStackTrace();
            // Threads that a store left behind must not keep a failed process alive.
            System.exit(1);
        }
    }
}
