package io.stave.server;

import io.stave.server.cluster.AddressCache;
import io.stave.server.commands.BackupCommand;
import io.stave.server.commands.ClusterCommand;
import io.stave.server.commands.FollowCommand;
import io.stave.server.commands.ServeCommand;
import io.stave.server.commands.TokenCommand;
import io.stave.server.migrate.RedisImportCommand;
import java.lang.reflect.Field;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Properties;

/** The command line with the commands of the server. */
public final class Main {

    /** Time, level and message: one line an event. */
    private static final String LOG_FORMAT = "%1$tFT%1$tT.%1$tL%1$tz %4$s %5$s%6$s%n";

    private Main() {}

    /**
     * Runs a command and ends the process.
     *
     * @param arguments the command line
     */
    public static void main(String[] arguments) {
        AddressCache.shorten(); // before the first lookup of any name
        suppressUnsafeWarning();
        if (arguments.length > 0 && arguments[0].equals("serve")) {
            prepareLog(System.getProperties());
        }
        Map<String, Class<?>> commands = new LinkedHashMap<>();
        commands.put("serve", ServeCommand.class);
        commands.put("token", TokenCommand.class);
        commands.put("cluster", ClusterCommand.class);
        commands.put("backup", BackupCommand.class);
        commands.put("follow", FollowCommand.class);
        if (arguments.length > 0 && arguments[0].equals("import") && RedisImportCommand.isMeant(arguments)) {
            commands.put("import", RedisImportCommand.class);
        }
        io.stave.cli.Main.main(arguments, commands);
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
        // Without it Netty looks for a network card, and warns if a container has none; we have no use for the name.
        system.putIfAbsent("io.netty.machineId", "02:00:00:00:00:01");
        // Nothing that logs by SLF4J says what the server does not, and SLF4J need not say that nobody listens.
        system.putIfAbsent("slf4j.internal.verbosity", "ERROR");
    }
}
