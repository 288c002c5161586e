package io.stave.server.commands;

import io.stave.Durability;
import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Terminal;
import io.stave.server.backup.BackupException;
import io.stave.server.backup.Schedule;
import io.stave.server.cluster.ReplicatedStore;
import io.stave.server.run.Server;
import io.stave.server.run.Settings;
import io.stave.server.run.StartException;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import picocli.CommandLine.TypeConversionException;

/** {@code stave serve}: runs the server until it is told to end. */
@Command(
        name = "serve",
        abbreviateSynopsis = true,
        header = "Serve a store over HTTP, gRPC and the Redis protocol.",
        description = {
            "",
            "Needs no setting: it stores in ./stave-data and listens on this machine alone. What it has"
                    + " acknowledged survives a crash of the machine.",
            "",
            "Each option can also be given in the environment, as STAVE_HTTP_PORT for --http-port, or in"
                    + " a file, as a line 'http-port = 7379'. The command line goes before the environment,"
                    + " and that before the file.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave serve",
            "  stave serve --data /var/lib/stave --redis-port 6380",
            "  stave serve --host 0.0.0.0 --tls-cert chain.pem --tls-key key.pem"
        })
public final class ServeCommand implements Callable<Integer> {

    /** {@code sync} and {@code os}; the library's promises in between are of no use here. */
    static final class DurabilityName implements ITypeConverter<Durability> {
        @Override
        public Durability convert(String name) {
            return switch (name.toLowerCase(Locale.ROOT)) {
                case "sync" -> Durability.SYNC;
                case "os" -> Durability.OS;
                default -> throw new TypeConversionException("--durability is sync or os, not '" + name + "'");
            };
        }
    }

    private static final Duration SHORTEST_BACKUPS = Duration.ofSeconds(10);

    private final Terminal terminal;

    @Spec
    private @Nullable CommandSpec spec;

    @Option(
            names = "--data",
            paramLabel = "DIR",
            defaultValue = "stave-data",
            description = "Where the data is. Default: stave-data.")
    private Path data = Path.of("stave-data");

    @Option(
            names = "--host",
            paramLabel = "ADDRESS",
            split = ",",
            defaultValue = "127.0.0.1",
            description = "Addresses to listen on; 0.0.0.0 for all. Default: 127.0.0.1.")
    private List<String> hosts = new ArrayList<>();

    @Option(
            names = "--http-port",
            paramLabel = "PORT",
            defaultValue = "7379",
            description = "Port for HTTP and gRPC; 0 for any that is free. Default: 7379.")
    private int httpPort;

    @Option(
            names = "--redis-port",
            paramLabel = "PORT",
            defaultValue = "6379",
            description = "Port for the Redis protocol; likewise. Default: 6379.")
    private int redisPort;

    @Option(
            names = "--durability",
            paramLabel = "sync|os",
            defaultValue = "sync",
            converter = DurabilityName.class,
            description = "What an acknowledged write survives: a power cut (sync), or only the end of the"
                    + " process (os), which is faster. Default: sync.")
    private Durability durability = Durability.SYNC;

    @Option(names = "--tls-cert", paramLabel = "FILE", description = "Certificate chain for TLS, PEM.")
    private @Nullable Path certificate;

    @Option(names = "--tls-key", paramLabel = "FILE", description = "Its private key, PEM.")
    private @Nullable Path privateKey;

    @Option(
            names = "--allow",
            paramLabel = "NETWORK",
            split = ",",
            description = "Networks that may connect, as 10.0.0.0/8. Default: all.")
    private List<String> allowed = new ArrayList<>();

    @Option(names = "--insecure", description = "Listen beyond this machine though there is no token or no TLS.")
    private boolean insecure;

    @Option(
            names = "--max-connections",
            paramLabel = "N",
            defaultValue = "10000",
            description = "Connections that each protocol takes at a time. Default: 10000.")
    private int maxConnections;

    @Option(
            names = "--slow-millis",
            paramLabel = "MS",
            defaultValue = "100",
            description = "Log requests that take longer. Default: 100.")
    private int slowMillis;

    @Option(
            names = "--rate",
            paramLabel = "NAMESPACE=N",
            split = ",",
            description = "How many requests a second a namespace may make. Default: as many as come.")
    private Map<String, Long> rates = new HashMap<>();

    @Option(
            names = "--quota",
            paramLabel = "NAMESPACE=SIZE",
            split = ",",
            description = "How much a namespace may have, as 500M or 10G. Default: as much as fits.")
    private Map<String, String> quotas = new HashMap<>();

    @Option(
            names = "--join",
            paramLabel = "HOST:PORT/SECRET",
            description = "Join a cluster, with what 'stave cluster add' prints there. Later starts ignore it.")
    private @Nullable String join;

    @Option(
            names = "--cluster-address",
            paramLabel = "HOST:PORT",
            description = "With --join: where the other nodes reach this one. Default: the address from which it"
                    + " reaches them, and port 7380 or another that is free.")
    private @Nullable String clusterAddress;

    @Option(
            names = "--region",
            paramLabel = "NAME",
            defaultValue = "",
            description = "In a cluster of several regions: that of this node. Writes need the nodes of the primary"
                    + " region alone; the others have the data too.")
    private String region = "";

    @Option(
            names = "--zone",
            paramLabel = "NAME",
            defaultValue = "",
            description = "In a cluster with several shards: the rack or building of this node. Replicas of a shard go"
                    + " to different ones.")
    private String zone = "";

    @Option(
            names = "--weight",
            paramLabel = "N",
            defaultValue = "1",
            description = "In a cluster with several shards: how much this node is to have compared with others, 1 to "
                    + ReplicatedStore.MOST_WEIGHT + ". Default: 1.")
    private int weight = 1;

    @Option(
            names = "--backup",
            paramLabel = "TARGET",
            description = "Make backups there: a directory, or s3://BUCKET/PREFIX; see 'stave backup --help'.")
    private @Nullable String backup;

    @Option(names = "--backup-every", paramLabel = "TIME", description = "How often, as 5m or 1d. Default: 1h.")
    private @Nullable String backupEvery;

    @Option(names = "--backup-keep", paramLabel = "TIME", description = "How long each is kept. Default: 7d.")
    private @Nullable String backupKeep;

    @Option(names = "--config", paramLabel = "FILE", description = "File with options, a line each.")
    private @Nullable Path config;

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    private boolean help;

    /** Writes to a terminal. */
    public ServeCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws InterruptedException, IOException {
        StopSignal signal = new StopSignal();
        Server server;
        try {
            server = start(signal);
        } catch (IOException | RuntimeException e) {
            signal.ignore();
            throw e;
        }
        greeting(server.httpPort(), server.redisPort(), server.tokenIsNeeded()).forEach(terminal.out()::println);
        if (server.isJoining()) {
            terminal.out().println("These work once it has joined the cluster, with a token if the others want one.");
        }
        terminal.out().flush();
        Systemd.tellWhen(server::hasStarted);
        new CountDownLatch(1).await(); // for the signal
        return ExitCode.OK;
    }

    private Server start(StopSignal signal) throws IOException {
        Surroundings surroundings = lookAround(System.getenv());
        Schedule.Plan backups;
        Settings settings;
        try {
            backups = backups();
            if (backups != null) {
                DataDirectory.checkBackups(data, backups.target()).ifPresent(this::warn);
            }
            settings = settings();
        } catch (CommandException e) {
            throw surroundings.placed(e);
        }
        boolean isNew = DataDirectory.prepare(data, join != null);
        Server server = null;
        try {
            server = Server.start(settings);
        } catch (StartException | ServiceException e) {
            if (e.getCause() instanceof FileSystemException file) {
                throw file; // the command line knows to say what is wrong with a file
            }
            throw surroundings.placed(new CommandException(ExitCode.FAILED, String.valueOf(e.getMessage())));
        } finally {
            if (server == null && isNew) {
                DataDirectory.giveUp(data);
            }
        }
        signal.started(server);
        if (isNew) {
            terminal.out().println("There was no data in " + data.toAbsolutePath() + ": this is a new, empty store.");
        }
        if (backups != null) {
            server.startBackups(backups);
        }
        return server;
    }

    private void warn(String text) {
        terminal.err().println("stave: " + text);
    }

    /** Has the options that were not typed take what the environment and the file say. */
    Surroundings lookAround(Map<String, String> environment) {
        CommandSpec own = Objects.requireNonNull(spec, "picocli sees to it");
        List<String> typed = own.commandLine().getParseResult().originalArgs();
        List<String> words = new ArrayList<>(typed.subList(typed.indexOf(own.name()) + 1, typed.size()));
        Surroundings surroundings = new Surroundings(own, environment, List.copyOf(words));
        List<String> more = surroundings.complete();
        if (!more.isEmpty()) {
            words.addAll(0, more);
            try {
                var unused = own.commandLine().parseArgs(words.toArray(String[]::new));
            } catch (ParameterException e) {
                // What was typed has been understood before, so it is one of the others.
                if (!(e.getArgSpec() instanceof OptionSpec option)) {
                    throw e;
                }
                String reason = String.valueOf(e.getMessage()).replaceFirst("^Invalid value for option '.*?: ", "");
                throw new ParameterException(
                        own.commandLine(), surroundings.origin(option.longestName()) + ": " + reason);
            }
        }
        return surroundings;
    }

    Settings settings() {
        Typed.checkPort("--http-port", httpPort);
        Typed.checkPort("--redis-port", redisPort);
        if (httpPort == redisPort && httpPort != 0) {
            throw new CommandException(
                    ExitCode.USAGE, "HTTP and the Redis protocol need a port each, and both were given " + httpPort);
        }
        if (maxConnections < 1 || slowMillis < 0) {
            throw new CommandException(
                    ExitCode.USAGE, "--max-connections takes 1 or more, and --slow-millis 0 or more");
        }
        if (weight < 1 || weight > ReplicatedStore.MOST_WEIGHT) {
            throw new CommandException(
                    ExitCode.USAGE,
                    "--weight takes a whole number from 1 to " + ReplicatedStore.MOST_WEIGHT + ": " + weight);
        }
        Map<Namespace, Long> perSecond = new HashMap<>();
        rates.forEach((name, limit) -> {
            if (limit < 1) {
                throw new CommandException(ExitCode.USAGE, "--rate takes 1 or more requests a second: " + limit);
            }
            perSecond.put(Typed.namespace("--rate", name), limit);
        });
        Map<Namespace, Long> bytes = new HashMap<>();
        quotas.forEach((name, size) -> bytes.put(Typed.namespace("--quota", name), Typed.size("--quota", size)));
        return new Settings(
                data,
                hosts,
                httpPort,
                redisPort,
                durability,
                certificate,
                privateKey,
                allowed,
                insecure,
                maxConnections,
                Duration.ofMillis(slowMillis),
                perSecond,
                bytes,
                join,
                clusterAddress,
                region,
                zone,
                weight);
    }

    /** {@return what backups are wanted; null if none are} */
    Schedule.@Nullable Plan backups() {
        if (backup == null) {
            if (backupEvery != null || backupKeep != null) {
                throw new CommandException(ExitCode.USAGE, "no backups are made without --backup TARGET");
            }
            return null;
        }
        Duration every = Typed.time("--backup-every", backupEvery == null ? "1h" : backupEvery);
        Duration keep = Typed.time("--backup-keep", backupKeep == null ? "7d" : backupKeep);
        if (every.compareTo(SHORTEST_BACKUPS) < 0 || keep.compareTo(every) < 0) {
            throw new CommandException(
                    ExitCode.USAGE, "--backup-every takes 10s or more, and --backup-keep no less than that");
        }
        try {
            return new Schedule.Plan(Typed.target("--backup", backup), every, keep);
        } catch (BackupException e) {
            throw new CommandException(ExitCode.USAGE, "--backup: " + e.getMessage());
        }
    }

    /** {@return lines to paste, which work with these settings} */
    List<String> greeting(int http, int redis, boolean tokenIsNeeded) {
        String scheme = certificate == null ? "http" : "https";
        String host = hosts.get(0);
        boolean everywhere = host.equals("0.0.0.0") || host.equals("::");
        String name = everywhere ? "localhost" : host;
        String console = scheme + "://" + (name.contains(":") ? "[" + name + "]" : name) + ":" + http + "/";
        String url = console + "kv/hello";
        String curl = "  curl " + (tokenIsNeeded ? "-u :TOKEN " : "");
        String redisCli = "  redis-cli -p " + redis
                + (everywhere || host.equals("127.0.0.1") ? "" : " -h " + host)
                + (certificate == null ? "" : " --tls")
                + (tokenIsNeeded ? " -a TOKEN" : "");
        return List.of(
                "Stave serves " + data + ". Try" + (tokenIsNeeded ? ", with a token of yours for TOKEN:" : ":"),
                curl + "-X PUT --data-binary world " + url,
                curl + url,
                redisCli + " get hello",
                "Or look at " + console + " in a browser.");
    }
}
