package io.stave.server.commands;

import io.stave.BackupException;
import io.stave.Durability;
import io.stave.cli.common.CommandException;
import io.stave.cli.common.CompressionOption;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Terminal;
import io.stave.server.backup.BackupScheduler;
import io.stave.server.cluster.ClusterService;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.Settings;
import io.stave.server.lifecycle.StartException;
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
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import picocli.CommandLine.TypeConversionException;

/** {@code stave serve}: runs the server until it is stopped. */
@Command(
        name = "serve",
        abbreviateSynopsis = true,
        header = "Serve a store over HTTP, gRPC and the Redis protocol.",
        description = {
            "",
            "Needs no configuration: by default it stores data in ./stave-data and listens only on this machine. Acknowledged writes survive a machine crash.",
            "",
            "Each option can also be given in the environment, as STAVE_HTTP_PORT for --http-port, or in"
                    + " a file, as a line 'http-port = 7379'. The command line overrides the environment, which overrides the file.",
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

    /** Accepts {@code sync} and {@code os}. The library's intermediate levels are not useful for a server. */
    static final class DurabilityConverter implements ITypeConverter<Durability> {
        @Override
        public Durability convert(String name) {
            return switch (name.toLowerCase(Locale.ROOT)) {
                case "sync" -> Durability.SYNC;
                case "os" -> Durability.OS;
                default -> throw new TypeConversionException("--durability must be sync or os, not '" + name + "'");
            };
        }
    }

    private static final Duration MIN_BACKUP_INTERVAL = Duration.ofSeconds(10);

    private final Terminal terminal;

    @Spec
    private @Nullable CommandSpec spec;

    @Option(
            names = "--data",
            paramLabel = "DIR",
            defaultValue = "stave-data",
            description = "The data directory. Default: stave-data.")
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
            description = "Port for HTTP and gRPC; 0 for any free port. Default: 7379.")
    private int httpPort;

    @Option(
            names = "--redis-port",
            paramLabel = "PORT",
            defaultValue = "6379",
            description = "Port for the Redis protocol; 0 for any free port. Default: 6379.")
    private int redisPort;

    @Option(
            names = "--durability",
            paramLabel = "sync|os",
            defaultValue = "sync",
            converter = DurabilityConverter.class,
            description =
                    "What an acknowledged write survives: a power cut (sync), or only a process crash (os), which is faster. Default: sync.")
    private Durability durability = Durability.SYNC;

    @Mixin
    private final CompressionOption compression = new CompressionOption();

    @Option(
            names = "--scrub-every",
            paramLabel = "TIME",
            defaultValue = "7d",
            description = "How often to verify all stored data in the background; 0 for never. Default: 7d.")
    private String scrubEvery = "7d";

    @Option(
            names = "--cache",
            paramLabel = "SIZE",
            defaultValue = "0",
            description = "Memory outside the heap for records that are read often, such as 2G. It helps if the data"
                    + " is larger than memory. Default: 0, for none.")
    private String cache = "0";

    @Option(names = "--tls-cert", paramLabel = "FILE", description = "Certificate chain for TLS, PEM.")
    private @Nullable Path certificate;

    @Option(names = "--tls-key", paramLabel = "FILE", description = "Its private key, PEM.")
    private @Nullable Path privateKey;

    @Option(
            names = "--allow",
            paramLabel = "NETWORK",
            split = ",",
            description = "Networks that may connect, such as 10.0.0.0/8. Default: all.")
    private List<String> allowed = new ArrayList<>();

    @Option(names = "--insecure", description = "Allow listening on a network without tokens or without TLS.")
    private boolean insecure;

    @Option(
            names = "--max-connections",
            paramLabel = "N",
            defaultValue = "10000",
            description = "Maximum concurrent connections per protocol. Default: 10000.")
    private int maxConnections;

    @Option(
            names = "--slow-millis",
            paramLabel = "TIME",
            defaultValue = "100",
            description = "Log requests slower than this. A plain number is milliseconds. Default: 100.")
    private String slowMillis = "100";

    @Option(
            names = "--rate",
            paramLabel = "NAMESPACE=N",
            split = ",",
            description = "Rate limit of a namespace, in requests per second. Default: unlimited.")
    private Map<String, Long> rates = new HashMap<>();

    @Option(
            names = "--quota",
            paramLabel = "NAMESPACE=SIZE",
            split = ",",
            description = "Storage quota of a namespace, such as 500M or 10G. Default: unlimited.")
    private Map<String, String> quotas = new HashMap<>();

    @Option(
            names = "--join",
            paramLabel = "HOST:PORT/SECRET",
            description = "Join a cluster, using the value printed by 'stave cluster add'. Ignored on later starts.")
    private @Nullable String join;

    @Option(
            names = "--cluster-address",
            paramLabel = "HOST:PORT",
            description =
                    "With --join: the address at which peers reach this node. Default: the local address used to reach them, with port 7380 or another free port.")
    private @Nullable String clusterAddress;

    @Option(
            names = "--region",
            paramLabel = "NAME",
            defaultValue = "",
            description =
                    "This node's region in a multi-region cluster. Writes need only the primary region; the others replicate the data.")
    private String region = "";

    @Option(
            names = "--zone",
            paramLabel = "NAME",
            defaultValue = "",
            description =
                    "This node's rack or building in a sharded cluster. Replicas of a shard are placed in different zones.")
    private String zone = "";

    @Option(
            names = "--weight",
            paramLabel = "N",
            defaultValue = "1",
            description = "This node's relative share of the data in a sharded cluster, 1 to "
                    + ClusterService.MAX_WEIGHT + ". Default: 1.")
    private int weight = 1;

    @Option(
            names = "--backup",
            paramLabel = "TARGET",
            description = "Back up to a directory, or s3://BUCKET/PREFIX; see 'stave backup --help'.")
    private @Nullable String backup;

    @Option(
            names = "--backup-every",
            paramLabel = "TIME",
            description = "Backup interval, such as 5m or 1d. Default: 1h.")
    private @Nullable String backupEvery;

    @Option(names = "--backup-keep", paramLabel = "TIME", description = "Backup retention period. Default: 7d.")
    private @Nullable String backupKeep;

    @Option(names = "--config", paramLabel = "FILE", description = "Configuration file with one option per line.")
    @SuppressWarnings("UnusedVariable") // declares the option to picocli
    private @Nullable Path config;

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    @SuppressWarnings("UnusedVariable") // declares the option to picocli
    private boolean help;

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
            terminal.out()
                    .println("These work once it has joined the cluster, with a token if the cluster requires one.");
        }
        terminal.out().flush();
        Systemd.notifyWhenReady(server::hasStarted);
        new CountDownLatch(1).await(); // until the stop signal
        return ExitCode.OK;
    }

    private Server start(StopSignal signal) throws IOException {
        ConfigSources surroundings = applyConfigSources(System.getenv());
        BackupScheduler.Plan backups;
        Settings settings;
        try {
            backups = backups();
            if (backups != null) {
                DataDirectory.checkBackups(data, backups.target()).ifPresent(this::warn);
            }
            settings = settings();
        } catch (CommandException e) {
            throw surroundings.withOrigin(e);
        }
        boolean isNew = DataDirectory.prepare(data, join != null);
        Server server = null;
        try {
            server = Server.start(settings);
        } catch (StartException | ServiceException e) {
            if (e.getCause() instanceof FileSystemException file) {
                throw file; // the CLI has better messages for file errors
            }
            throw surroundings.withOrigin(new CommandException(ExitCode.FAILED, String.valueOf(e.getMessage())));
        } finally {
            if (server == null && isNew) {
                DataDirectory.removeIfEmpty(data);
            }
        }
        signal.started(server);
        if (isNew) {
            terminal.out().println("Created a new, empty store in " + data.toAbsolutePath() + ".");
        }
        if (backups != null) {
            server.startBackups(backups);
        }
        return server;
    }

    private void warn(String text) {
        terminal.err().println("stave: " + text);
    }

    /** Fills in the options missing from the command line from the environment and the configuration file. */
    ConfigSources applyConfigSources(Map<String, String> environment) {
        CommandSpec own = Objects.requireNonNull(spec, "injected by picocli");
        List<String> typed = own.commandLine().getParseResult().originalArgs();
        List<String> words = new ArrayList<>(typed.subList(typed.indexOf(own.name()) + 1, typed.size()));
        ConfigSources surroundings = new ConfigSources(own, environment, List.copyOf(words));
        List<String> more = surroundings.additionalArguments();
        if (!more.isEmpty()) {
            words.addAll(0, more);
            try {
                var unused = own.commandLine().parseArgs(words.toArray(String[]::new));
            } catch (ParameterException e) {
                // The command line has already been parsed, so the bad value comes from another source.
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
        OptionValues.checkPort("--http-port", httpPort);
        OptionValues.checkPort("--redis-port", redisPort);
        if (httpPort == redisPort && httpPort != 0) {
            throw new CommandException(
                    ExitCode.USAGE,
                    "HTTP and the Redis protocol need different ports, but both were given " + httpPort);
        }
        if (maxConnections < 1 || slowThreshold().isNegative()) {
            throw new CommandException(
                    ExitCode.USAGE, "--max-connections must be at least 1, and --slow-millis at least 0");
        }
        if (weight < 1 || weight > ClusterService.MAX_WEIGHT) {
            throw new CommandException(
                    ExitCode.USAGE,
                    "--weight must be an integer from 1 to " + ClusterService.MAX_WEIGHT + ": " + weight);
        }
        Map<Namespace, Long> perSecond = new HashMap<>();
        rates.forEach((name, limit) -> {
            if (limit < 1) {
                throw new CommandException(ExitCode.USAGE, "--rate must be at least 1 request per second: " + limit);
            }
            perSecond.put(OptionValues.namespace("--rate", name), limit);
        });
        Map<Namespace, Long> bytes = new HashMap<>();
        quotas.forEach(
                (name, size) -> bytes.put(OptionValues.namespace("--quota", name), OptionValues.size("--quota", size)));
        return new Settings(
                data,
                hosts,
                httpPort,
                redisPort,
                durability,
                compression.selected(),
                "0".equals(scrubEvery) ? Duration.ZERO : OptionValues.time("--scrub-every", scrubEvery),
                OptionValues.cacheSize("--cache", cache),
                certificate,
                privateKey,
                allowed,
                insecure,
                maxConnections,
                slowThreshold(),
                perSecond,
                bytes,
                join,
                clusterAddress,
                region,
                zone,
                weight);
    }

    /** {@return the backup configuration, or null if backups are off} */
    BackupScheduler.@Nullable Plan backups() {
        if (backup == null) {
            if (backupEvery != null || backupKeep != null) {
                throw new CommandException(ExitCode.USAGE, "no backups are made without --backup TARGET");
            }
            return null;
        }
        Duration every = OptionValues.time("--backup-every", backupEvery == null ? "1h" : backupEvery);
        Duration keep = OptionValues.time("--backup-keep", backupKeep == null ? "7d" : backupKeep);
        if (every.compareTo(MIN_BACKUP_INTERVAL) < 0 || keep.compareTo(every) < 0) {
            throw new CommandException(
                    ExitCode.USAGE,
                    "--backup-every must be at least 10s, and --backup-keep must not be shorter than --backup-every");
        }
        try {
            return new BackupScheduler.Plan(OptionValues.target("--backup", backup), every, keep);
        } catch (BackupException e) {
            throw new CommandException(ExitCode.USAGE, "--backup: " + e.getMessage());
        }
    }

    /** {@return example commands that work with these settings} */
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
                "Stave is serving " + data + ". Try" + (tokenIsNeeded ? ", replacing TOKEN with your token:" : ":"),
                curl + "-X PUT --data-binary world " + url,
                curl + url,
                redisCli + " get hello",
                "Or open " + console + " in a browser.");
    }

    private Duration slowThreshold() {
        return OptionValues.millis("--slow-millis", slowMillis);
    }
}
