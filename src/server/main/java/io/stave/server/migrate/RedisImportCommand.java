package io.stave.server.migrate;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.zip.GZIPInputStream;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The variant of {@code stave import} that imports from Redis. */
@Command(
        name = "import",
        header = "Import Redis data into a running server.",
        description = {
            "",
            "Imports strings and hashes, with their expiry, from a dump (an RDB file, optionally gzipped) or a running Redis, Valkey or KeyDB. Database 0 goes to the namespace 'default' and database 3 to '3', as with SELECT. Other keys on the server are kept.",
            "",
            "Keys of other types are skipped and reported, and the command then exits with 1. Running it again is safe and overwrites the imported keys.",
            "",
            "Passwords and tokens can be given in the URLs, where other users of this machine can see them, or in"
                    + " the variables REDISCLI_AUTH and STAVE_TOKEN.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave import dump.rdb",
            "  stave import redis://localhost:6380",
            "  stave import rediss://user:password@redis.example.com/3",
            "  redis-cli -h old --rdb - | stave import --to=https://new.example.com:7379 -"
        })
public final class RedisImportCommand implements Callable<Integer> {

    private static final String STDIN = "-";
    private static final List<String> OPTIONS = List.of("--to", "--ca", "--delete");
    private static final int REDIS_PORT = 6379;
    private static final int STAVE_PORT = 7379;

    private final Terminal terminal;

    /** Why the import is incomplete; empty if it is complete. */
    private String missing = "";

    @Parameters(
            paramLabel = "SOURCE",
            description =
                    "A dump, '-' to read one from standard input, or redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE];"
                            + " rediss:// with TLS. Default: all databases.")
    private String source = "";

    @Option(
            names = "--to",
            paramLabel = "URL",
            defaultValue = "http://127.0.0.1:" + STAVE_PORT,
            description = "The server, or any node of a cluster; https:// with TLS. Default: ${DEFAULT-VALUE}.")
    private String to = "";

    @Option(
            names = "--delete",
            description = "Afterwards, delete keys in the imported databases that the running Redis does not have.")
    private boolean delete;

    @Option(names = "--ca", paramLabel = "FILE", description = "PEM certificates to trust in addition to the JDK's.")
    private @Nullable Path authorities;

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    @SuppressWarnings("UnusedVariable") // declares the option to picocli
    private boolean help;

    public RedisImportCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    /**
     * Whether an {@code import} command line refers to Redis: it has a URL, an option specific to this command, or a
     * Redis file as its only argument, even a missing or unreadable one. Anything else goes to the command that imports
     * entries into a store.
     *
     * @param arguments the command line, starting with the command name
     */
    public static boolean matches(String... arguments) {
        List<String> sources = new ArrayList<>();
        for (int i = 1; i < arguments.length; i++) {
            String option = arguments[i].split("=", 2)[0];
            if (OPTIONS.contains(option)) {
                return true;
            }
            if (arguments[i].equals(STDIN) || !arguments[i].startsWith("-")) {
                sources.add(arguments[i]);
            }
        }
        return sources.stream().anyMatch(RedisImportCommand::isRedis)
                || (sources.size() == 1 && (sources.get(0).equals(STDIN) || RedisFile.matches(sources.get(0))));
    }

    /** Whether the source is a URL, valid or not. Treating it as a file name would leak its password into messages. */
    private static boolean isRedis(String source) {
        return source.matches("(?s)rediss?:.*|[a-zA-Z][a-zA-Z0-9+.-]*://.*");
    }

    @Override
    public Integer call() throws IOException {
        if (delete && !isRedis(source)) {
            throw new CommandException(ExitCode.USAGE, "--delete requires a running Redis, not a dump");
        }
        if (!isRedis(source) && !source.equals(STDIN)) {
            RedisFile.check(Path.of(source));
        }
        SSLSocketFactory tls = TrustedCertificates.with(authorities);
        ServerUrl address = ServerUrl.of(to, "http", STAVE_PORT, "http://127.0.0.1:7379");
        String token = address.password() == null ? secret(System.getenv("STAVE_TOKEN")) : address.password();
        ServerClient server = new ServerClient(address, token, tls);
        server.check();
        try (BatchSink transfer = new BatchSink(server)) {
            try (ProgressReporter progress = new ProgressReporter(terminal)) {
                progress.step("importing " + (isRedis(source) ? "from Redis" : source));
                if (isRedis(source)) {
                    readRedis(transfer, progress, tls, server);
                } else {
                    readDump(transfer, progress);
                }
                transfer.finish();
            } catch (IOException | CommandException e) {
                throw failure(transfer, e);
            }
            transfer.remarks().forEach(this::note);
            if (transfer.isComplete() && missing.isEmpty()) {
                terminal.out().println(transfer.summary());
                return ExitCode.OK;
            }
            throw new CommandException(ExitCode.FAILED, transfer.summary() + missing);
        }
    }

    /** Strips trailing line breaks from a variable, as left by an environment file. Returns null if it is empty. */
    static @Nullable String secret(@Nullable String variable) {
        String line = variable == null ? "" : variable.replaceAll("[\\r\\n]+$", "");
        return line.isEmpty() ? null : line;
    }

    private void readRedis(BatchSink transfer, ProgressReporter progress, SSLSocketFactory tls, ServerClient server)
            throws IOException {
        ServerUrl address = ServerUrl.of(source, "redis", REDIS_PORT, "redis://user:password@localhost:6379/0");
        if (!address.path().matches("\\d{0,9}")) {
            throw new CommandException(ExitCode.USAGE, "the database must be a number, not '" + address.path() + "'");
        }
        String password = address.password() == null ? secret(System.getenv("REDISCLI_AUTH")) : address.password();
        try (RedisSourceConnection connection = RedisSourceConnection.open(address, password, tls)) {
            Long database = address.path().isEmpty() ? null : Long.valueOf(address.path());
            RedisSource redis = new RedisSource(connection, database, transfer);
            if (redis.isPartOfCluster()) {
                missing =
                        "\nthis Redis is a cluster node and holds only some of the keys: import from each of its masters";
                if (delete) {
                    throw new CommandException(
                            ExitCode.USAGE, "--delete would delete the keys held by the cluster's other nodes");
                }
            }
            redis.read(progress);
            if (delete) {
                if (redis.seen() == 0) {
                    throw new CommandException(
                            ExitCode.FAILED, "Redis has no keys, and may be the wrong one: nothing is deleted");
                }
                transfer.finish();
                progress.step("looking for keys that Redis does not have");
                for (long each : database == null ? server.databases() : List.of(database)) {
                    deleteMissing(each, redis, transfer, server);
                }
            }
        }
    }

    private static void deleteMissing(long database, RedisSource redis, BatchSink transfer, ServerClient server)
            throws IOException {
        String cursor = null;
        do {
            ServerClient.Keys page = server.keys(database, cursor);
            for (byte[] key : redis.missing(database, page.keys())) {
                transfer.delete(database, key);
            }
            cursor = page.cursor();
        } while (cursor != null);
    }

    private void readDump(BatchSink transfer, ProgressReporter progress) throws IOException {
        boolean standard = source.equals(STDIN);
        Path file = standard ? null : Path.of(source);
        long size = file == null ? 0 : Files.size(file);
        try (InputStream in = RedisFile.decompress(file == null ? Terminal.in() : Files.newInputStream(file))) {
            RdbInput input = new RdbInput(in, in instanceof GZIPInputStream ? 0 : size);
            RdbReader dump = new RdbReader(input, transfer);
            dump.read(() -> progress.at(input.position(), size));
            if (dump.commands() > 0) {
                missing = "\n" + Units.counted(dump.commands(), "later write")
                        + " of this append-only file, after its dump, " + (dump.commands() == 1 ? "is" : "are")
                        + " missing: " + RedisFile.REMEDY;
            } else if (dump.isAofBase()) {
                missing = "\nthis is the first of several append-only files, and the writes in the others are missing: "
                        + RedisFile.REMEDY;
            }
        }
    }

    /** Builds the error. It reports the progress, because keys imported so far remain. */
    private CommandException failure(BatchSink transfer, Exception cause) {
        if (cause instanceof CommandException mistake && mistake.exitCode() == ExitCode.USAGE) {
            return mistake;
        }
        String reason = cause instanceof IOException io ? ServerClient.reason(io) : String.valueOf(cause.getMessage());
        int code = cause instanceof CommandException failed
                ? failed.exitCode()
                : cause instanceof RdbException ? ExitCode.CORRUPTION : ExitCode.FAILED;
        try {
            if (cause instanceof RdbException) {
                transfer.finish();
            } else {
                transfer.await();
            }
        } catch (IOException | CommandException e) {
            note(String.valueOf(e.getMessage()));
        }
        transfer.remarks().forEach(this::note);
        return new CommandException(code, reason + "\n" + transfer.progress());
    }

    private void note(String text) {
        terminal.err().println("stave: " + Text.safe(text));
    }
}
