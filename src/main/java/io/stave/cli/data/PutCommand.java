package io.stave.cli.data;

import io.stave.BlobWriter;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.cli.common.ByteEncoding;
import io.stave.cli.common.Durations;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Units;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stave put}: sets the value of a key. */
@Command(
        name = "put",
        header = "Set the value of a key.",
        description = {
            "",
            "When the command exits with 0, the value is on stable storage. Values may have any length."
                    + " Takes the store's lock, and exits with 4 if another process has the store open for writing.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave put my-store planet world            a value from the command line",
            "  stave put my-store photo --file=photo.jpg  a value from a file",
            "  date | stave put my-store now              a value from standard input",
            "  stave put my-store token abc --ttl=90m     expires after 90 minutes",
            "  stave put --create new-store key value     creates the store",
            "  stave put --value-type=long my-store visits 0"
        })
public final class PutCommand extends KeyCommand {

    private static final int BUFFER_SIZE = 1 << 18;

    @Parameters(
            index = "2",
            arity = "0..1",
            paramLabel = "VALUE",
            description =
                    "The value: text, or '0x' and hexadecimal digits. See also --value-type. Default: read from standard input.")
    private @Nullable String value;

    @Option(names = "--file", paramLabel = "FILE", description = "Read the value from this file.")
    private @Nullable Path file;

    @Option(
            names = "--ttl",
            paramLabel = "TIME",
            description = "Time to live, after which the key expires: 500ms, 90s, 15m, 12h, 7d.")
    private @Nullable String timeToLive;

    @Option(names = "--create", description = "Create the store if it does not exist.")
    private boolean create;

    public PutCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected int run(ProgressReporter progress) throws IOException {
        byte[] key = key();
        keys.requireReadable(keys.space().relative(key));
        WriteOptions how = writeOptions();
        if (value != null && file != null) {
            throw usage("give either a value or --file");
        }
        if (file != null && Files.isDirectory(file)) {
            throw usage(file + " is a directory");
        }
        if (value != null) {
            put(key, parseValue(value), InputStream.nullInputStream(), how, progress);
        } else {
            try (InputStream in = file == null ? Terminal.in() : Files.newInputStream(file)) {
                // Read small values before locking the store: the command that produces them may need the lock.
                byte[] begin = in.readNBytes(Stave.MAX_VALUE_LENGTH);
                put(key, values.isTyped() ? parseTyped(begin, in) : begin, in, how, progress);
            }
        }
        return ExitCode.OK;
    }

    /** Parses input that holds a typed value as {@code get} prints it. */
    private byte[] parseTyped(byte[] input, InputStream more) throws IOException {
        String text = ByteEncoding.text(input);
        if (text == null || (input.length == Stave.MAX_VALUE_LENGTH && more.read() >= 0)) {
            throw usage("with --value-type, the input must be UTF-8 text of at most "
                    + Units.bytes(Stave.MAX_VALUE_LENGTH));
        }
        return parseValue(text.replaceFirst("\\r?\\n\\z", ""));
    }

    private byte[] parseValue(String text) {
        byte[] bytes = values.parse(text);
        values.requireReadable(bytes);
        return bytes;
    }

    /** Puts a value that consists of {@code begin} followed by the rest of the stream. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    private void put(byte[] key, byte[] begin, InputStream more, WriteOptions how, ProgressReporter progress)
            throws IOException {
        try (Stave store = openForWriting(create, progress);
                BlobWriter writer = store.openWriter(key, how)) {
            progress.begin("writing the value");
            long bytes = file == null ? 0 : Files.size(file);
            byte[] piece = begin;
            for (int count = begin.length; count >= 0; count = more.read(piece)) {
                int unused = writer.write(ByteBuffer.wrap(piece, 0, count));
                progress.at(writer.length(), bytes);
                piece = piece == begin ? new byte[BUFFER_SIZE] : piece;
            }
            long length = writer.length();
            long version = writer.commit();
            progress.close();
            terminal.out().println("put " + Units.counted(length, "byte") + ", version " + version);
        }
    }

    private WriteOptions writeOptions() {
        WriteOptions how = WriteOptions.defaults();
        if (timeToLive == null) {
            return how;
        }
        try {
            return how.timeToLive(Durations.parse(timeToLive));
        } catch (IllegalArgumentException e) {
            throw usage(String.valueOf(e.getMessage()));
        }
    }
}
