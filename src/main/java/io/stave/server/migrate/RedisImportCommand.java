package io.stave.server.migrate;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Progress;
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

/** {@code stave import}, if it is to bring over what Redis holds. */
@Command(
        name = "import",
        header = "Bring what Redis holds into a running server.",
        description = {
            "",
            "Takes the strings and hashes of a dump (an RDB file, also with gzip) or of a running Redis, Valkey or"
                    + " KeyDB, with their expiry. Database 0 goes to the namespace 'default', database 3 to '3', as with SELECT. What the"
                    + " server has under other keys stays.",
            "",
            "Keys of other types are left out and named, and the command then exits with 1. It may be run again at any"
                    + " time, and then overwrites.",
            "",
            "Passwords and tokens may stand in the addresses, where other users of this machine can see them, or in"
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

    private static final String STANDARD = "-";
    private static final List<String> OPTIONS = List.of("--to", "--ca", "--delete");
    private static final int REDIS_PORT = 6379;
    private static final int STAVE_PORT = 7379;

    private final Terminal terminal;

    /** Why what was imported is not all; empty if it is. */
    private String missing = "";

    @Parameters(
            paramLabel = "SOURCE",
            description = "A dump, '-' for one from standard input, or redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE];"
                    + " rediss:// with TLS. Without a database: all.")
    private String source = "";

    @Option(
            names = "--to",
            paramLabel = "URL",
            defaultValue = "http://127.0.0.1:" + STAVE_PORT,
            description = "The server, or any node of a cluster; https:// with TLS. Default: ${DEFAULT-VALUE}.")
    private String to = "";

    @Option(
            names = "--delete",
            description = "Then delete keys of the same databases that the running Redis does not have.")
    private boolean delete;

    @Option(
            names = "--ca",
            paramLabel = "FILE",
            description = "Certificates in PEM to trust, beside those that Java trusts.")
    private @Nullable Path authorities;

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    private boolean help;

    /** Writes to a terminal. */
    public RedisImportCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    /**
     * Whether {@code import} is asked for something of Redis: with an address, an option that is only here, or nothing
     * but a file of Redis, also if that is not there or may not be read. All else is for the command that puts entries
     * into a store.
     *
     * @param arguments the command line, from the name of the command on
     */
    public static boolean isMeant(String... arguments) {
        List<String> sources = new ArrayList<>();
        for (int i = 1; i < arguments.length; i++) {
            String option = arguments[i].split("=", 2)[0];
            if (OPTIONS.contains(option)) {
                return true;
            }
            if (arguments[i].equals(STANDARD) || !arguments[i].startsWith("-")) {
                sources.add(arguments[i]);
            }
        }
        return sources.stream().anyMatch(RedisImportCommand::isRedis)
                || sources.size() == 1 && (sources.get(0).equals(STANDARD) || RedisFile.isMeant(sources.get(0)));
    }

    /** Whether it is an address, right or wrong; as the name of a file its password would come into messages. */
    private static boolean isRedis(String source) {
        return source.matches("(?s)rediss?:.*|[a-zA-Z][a-zA-Z0-9+.-]*://.*");
    }

    @Override
    public Integer call() throws IOException {
        if (delete && !isRedis(source)) {
            throw new CommandException(ExitCode.USAGE, "--delete takes a running Redis, and no dump");
        }
        if (!isRedis(source) && !source.equals(STANDARD)) {
            RedisFile.check(Path.of(source));
        }
        SSLSocketFactory tls = Trust.with(authorities);
        Address address = Address.of(to, "http", STAVE_PORT, "http://127.0.0.1:7379");
        String token = address.password() == null ? secret(System.getenv("STAVE_TOKEN")) : address.password();
        ServerClient server = new ServerClient(address, token, tls);
        server.check();
        try (BatchSink transfer = new BatchSink(server);
                Progress progress = new Progress(terminal)) {
            progress.step("importing " + (isRedis(source) ? "from Redis" : source));
            try {
                if (isRedis(source)) {
                    readRedis(transfer, progress, tls, server);
                } else {
                    readDump(transfer, progress);
                }
                transfer.finish();
            } catch (IOException | CommandException e) {
                progress.close();
                throw failure(transfer, e);
            }
            progress.close();
            transfer.remarks().forEach(this::note);
            if (transfer.isComplete() && missing.isEmpty()) {
                terminal.out().println(transfer.summary());
                return ExitCode.OK;
            }
            throw new CommandException(ExitCode.FAILED, transfer.summary() + missing);
        }
    }

    /** A variable without the end of the line that it was read from, as in a file of settings; null if it is empty. */
    static @Nullable String secret(@Nullable String variable) {
        String line = variable == null ? "" : variable.replaceAll("[\\r\\n]+$", "");
        return line.isEmpty() ? null : line;
    }

    private void readRedis(BatchSink transfer, Progress progress, SSLSocketFactory tls, ServerClient server)
            throws IOException {
        Address address = Address.of(source, "redis", REDIS_PORT, "redis://user:password@localhost:6379/0");
        if (!address.path().matches("\\d{0,9}")) {
            throw new CommandException(ExitCode.USAGE, "a database is a number, not '" + address.path() + "'");
        }
        String password = address.password() == null ? secret(System.getenv("REDISCLI_AUTH")) : address.password();
        try (RedisConnection connection = RedisConnection.open(address, password, tls)) {
            Long database = address.path().isEmpty() ? null : Long.valueOf(address.path());
            RedisSource redis = new RedisSource(connection, database, transfer);
            if (redis.isPartOfCluster()) {
                missing =
                        "\nthis Redis is one of a cluster, and has a part of the keys: import from each of its masters";
                if (delete) {
                    throw new CommandException(
                            ExitCode.USAGE, "--delete would delete what the other servers of the cluster have");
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

    private void readDump(BatchSink transfer, Progress progress) throws IOException {
        boolean standard = source.equals(STANDARD);
        Path file = standard ? null : Path.of(source);
        long size = file == null ? 0 : Files.size(file);
        try (InputStream in = RedisFile.unpacked(file == null ? Terminal.in() : Files.newInputStream(file))) {
            DumpInput input = new DumpInput(in, in instanceof GZIPInputStream ? 0 : size);
            Dump dump = new Dump(input, transfer);
            dump.read(() -> progress.at(input.position(), size));
            if (dump.commands() > 0) {
                missing = "\n" + Units.counted(dump.commands(), "later write")
                        + " of this append-only file, behind its dump, " + (dump.commands() == 1 ? "is" : "are")
                        + " missing: " + RedisFile.REMEDY;
            } else if (dump.isBaseOfFiles()) {
                missing = "\nthis is the first of several append-only files, and what the others have is missing: "
                        + RedisFile.REMEDY;
            }
        }
    }

    /** Says how far it came, for all that goes before stays. */
    private CommandException failure(BatchSink transfer, Exception cause) {
        if (cause instanceof CommandException mistake && mistake.exitCode() == ExitCode.USAGE) {
            return mistake;
        }
        String reason = cause instanceof IOException io ? ServerClient.reason(io) : String.valueOf(cause.getMessage());
        int code = cause instanceof CommandException failed
                ? failed.exitCode()
                : cause instanceof DumpException ? ExitCode.CORRUPTION : ExitCode.FAILED;
        try {
            if (cause instanceof DumpException) {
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
