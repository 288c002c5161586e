package io.stave.server;

import io.stave.server.cluster.AddressCache;
import io.stave.server.commands.ClusterCommand;
import io.stave.server.commands.FollowCommand;
import io.stave.server.commands.ServeCommand;
import io.stave.server.commands.TokenCommand;
import io.stave.server.migrate.RedisImportCommand;
import java.lang.reflect.Field;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Properties;

/** The entry point of the full distribution: the CLI plus the server commands. */
public final class Main {

    /** One line per event: time, level and message. */
    private static final String LOG_FORMAT = "%1$tFT%1$tT.%1$tL%1$tz %4$s %5$s%6$s%n";

    private Main() {}

    /**
     * Runs a command and exits.
     *
     * @param arguments the command line
     */
    public static void main(String[] arguments) {
        AddressCache.shorten(); // before the first DNS lookup
        suppressUnsafeWarning();
        if (arguments.length > 0 && arguments[0].equals("serve")) {
            prepareLog(System.getProperties());
        }
        Map<String, Class<?>> commands = commands();
        if (arguments.length > 0 && arguments[0].equals("import") && RedisImportCommand.matches(arguments)) {
            commands.put("import", RedisImportCommand.class);
        }
        io.stave.cli.Main.main(arguments, commands);
    }

    /** Returns the commands that the server adds to the CLI. */
    static Map<String, Class<?>> commands() {
        Map<String, Class<?>> commands = new LinkedHashMap<>();
        commands.put("serve", ServeCommand.class);
        commands.put("token", TokenCommand.class);
        commands.put("cluster", ClusterCommand.class);
        commands.put("follow", FollowCommand.class);
        return commands;
    }

    /**
     * Suppresses the one-time warning of JDK 24 and later that JRaft, Disruptor and Protocol Buffers use
     * {@code sun.misc.Unsafe}. These libraries cannot be configured to avoid it, and the JDK's own option works only on
     * the command line, not in a manifest or as a property set at run time. Its modes "debug" and "deny" still apply.
     */
    private static void suppressUnsafeWarning() {
        if (Runtime.version().feature() < 24 || System.getProperty("sun.misc.unsafe.memory.access") != null) {
            return;
        }
        try {
            Field warned = Class.forName("sun.misc.Unsafe").getDeclaredField("memoryAccessWarned");
            warned.setAccessible(true);
            warned.setBoolean(null, true);
        } catch (ReflectiveOperationException | RuntimeException e) {
            // This JDK tracks the warning differently, and prints it.
        }
    }

    /** Sets the logging defaults of a server, unless the operator has set them. */
    static void prepareLog(Properties system) {
        system.putIfAbsent("java.util.logging.SimpleFormatter.format", LOG_FORMAT);
        // Otherwise Netty looks for a MAC address, and warns if a container has none. The id is unused.
        system.putIfAbsent("io.netty.machineId", "02:00:00:00:00:01");
        // Libraries that use SLF4J log nothing that the server does not, so silence its warning about a missing
        // provider.
        system.putIfAbsent("slf4j.internal.verbosity", "ERROR");
    }
}
