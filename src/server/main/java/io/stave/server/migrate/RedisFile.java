package io.stave.server.migrate;

import io.stave.cli.Suggestion;
import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;

/**
 * Recognizes the files in a Redis data directory: dumps, which can be imported, and append-only files, which cannot.
 */
final class RedisFile {

    /** The advice given for an append-only file. */
    static final String REMEDY = "import from the running server, or from a dump that SAVE has written";

    /** Redis's file names, optionally with a further extension as in {@code dump.rdb.gz}. */
    private static final Pattern NAME = Pattern.compile("(?i).*\\.(rdb|aof|manifest)(\\..*)?|appendonlydir");

    private static final Pattern COMMAND = Pattern.compile("(?s)(#TS:.*|\\*\\d+\\r.*)");
    private static final int GZIP = 0x1f;
    private static final int MAGIC = 6;

    private RedisFile() {}

    /** Whether the name or the content identifies this as a Redis file. */
    static boolean matches(String name) {
        try {
            Path file = Path.of(name);
            if (file.getFileName() != null
                    && NAME.matcher(file.getFileName().toString()).matches()) {
                return true;
            }
            String beginning = Files.isRegularFile(file) ? beginning(file) : "";
            return isDump(beginning) || COMMAND.matcher(beginning).matches();
        } catch (IOException | InvalidPathException e) {
            return false; // the error is reported when the file is opened
        }
    }

    private static boolean isDump(String beginning) {
        return beginning.startsWith("REDIS") || beginning.startsWith("VALKEY");
    }

    private static String beginning(Path file) throws IOException {
        try (InputStream in = decompress(Files.newInputStream(file))) {
            return new String(in.readNBytes(MAGIC), StandardCharsets.ISO_8859_1);
        }
    }

    /** Decompresses the stream if it is gzipped. */
    @SuppressWarnings("resource") // closed with the returned stream
    static InputStream decompress(InputStream in) throws IOException {
        BufferedInputStream buffered = new BufferedInputStream(in, 1 << 16);
        buffered.mark(1);
        boolean packed = buffered.read() == GZIP;
        buffered.reset();
        return packed ? new GZIPInputStream(buffered, 1 << 16) : buffered;
    }

    /** Throws with advice if the file is missing, unreadable or not a dump. */
    static void check(Path file) {
        if (Files.isDirectory(file)) {
            throw new CommandException(
                    ExitCode.FAILED, file + " is a directory: specify the dump in it, which Redis calls dump.rdb");
        }
        try {
            if (COMMAND.matcher(beginning(file)).matches()) {
                throw new CommandException(
                        ExitCode.FAILED,
                        file + " is an append-only file, which holds commands rather than a dump: " + REMEDY);
            }
        } catch (NoSuchFileException e) {
            throw new CommandException(
                    ExitCode.FAILED, "there is no file " + file + Suggestion.of(name(file), siblingFiles(file)));
        } catch (AccessDeniedException e) {
            throw new CommandException(
                    ExitCode.FAILED,
                    "this user may not read " + file + ": use a readable copy, or import from the running server, with "
                            + "redis://localhost");
        } catch (IOException e) {
            throw CommandException.of(ExitCode.FAILED, e);
        }
    }

    private static String name(Path file) {
        return String.valueOf(file.getFileName());
    }

    private static List<String> siblingFiles(Path file) {
        try (Stream<Path> files = Files.list(file.toAbsolutePath().getParent())) {
            return files.map(RedisFile::name)
                    .filter(name -> NAME.matcher(name).matches())
                    .toList();
        } catch (IOException e) {
            return List.of();
        }
    }
}
