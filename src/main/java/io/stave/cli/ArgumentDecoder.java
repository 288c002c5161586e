package io.stave.cli;

import io.stave.cli.common.ByteEncoding;
import io.stave.cli.common.CommandException;
import io.stave.cli.common.UserPath;
import io.stave.cli.terminal.ExitCode;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/**
 * Recovers command-line arguments that the JVM decoded lossily, and converts them to paths.
 *
 * <p>The JVM decodes arguments with the locale's charset. Without a locale that is ASCII, so every non-ASCII byte
 * becomes U+FFFD and distinct keys collide. Linux exposes the raw bytes, which are then decoded as UTF-8.
 *
 * @param charset the charset the JVM uses for arguments and file names
 * @param environment used to name the locale in messages
 * @param workingDirectory as decoded by the JVM
 */
record ArgumentDecoder(Charset charset, Map<String, String> environment, String workingDirectory)
        implements ITypeConverter<Path> {

    private static final Path COMMAND_LINE = Path.of("/proc/self/cmdline");
    private static final char REPLACEMENT_CHARACTER = '\ufffd';

    static ArgumentDecoder ofThisProcess() {
        String name = System.getProperty("sun.jnu.encoding", "UTF-8");
        return new ArgumentDecoder(
                Charset.isSupported(name) ? Charset.forName(name) : StandardCharsets.US_ASCII,
                System.getenv(),
                System.getProperty("user.dir", ""));
    }

    /** Returns this process's arguments with any lost characters restored. */
    String[] decode(String... decoded) {
        if (String.join("", decoded).indexOf(REPLACEMENT_CHARACTER) < 0) {
            return decoded;
        }
        byte[] commandLine;
        try {
            commandLine = Files.readAllBytes(COMMAND_LINE);
        } catch (IOException e) {
            commandLine = new byte[0]; // not Linux
        }
        return decode(commandLine, decoded);
    }

    /**
     * Returns the arguments with any lost characters restored.
     *
     * @param commandLine the process's raw command line as NUL-terminated words, with our arguments last
     * @throws CommandException if an argument is not valid in the locale's charset (UTF-8 if there is no locale), or
     *     its raw bytes are unavailable
     */
    String[] decode(byte[] commandLine, String... decoded) {
        List<byte[]> words = words(commandLine);
        int first = words.size() - decoded.length;
        boolean takenForUtf8 = charset.equals(StandardCharsets.US_ASCII) || charset.equals(StandardCharsets.UTF_8);
        String[] typed = decoded.clone();
        for (int i = 0; i < typed.length; i++) {
            if (decoded[i].indexOf(REPLACEMENT_CHARACTER) < 0) {
                continue;
            }
            byte[] word = first < 0 ? new byte[0] : words.get(first + i);
            // A mismatch means that another program called main(), so the raw command line is not ours.
            boolean ours = new String(word, charset).equals(decoded[i]);
            String text = ours && takenForUtf8 ? ByteEncoding.text(word) : null;
            if (text == null) {
                throw new CommandException(
                        ExitCode.USAGE,
                        "argument " + (i + 1) + ", '" + decoded[i] + "', is not "
                                + (takenForUtf8 ? "UTF-8" : charset.name()) + " text (" + locale()
                                + "): use a terminal with that encoding, or pass a key or value with --hex");
            }
            typed[i] = text;
        }
        return typed;
    }

    private static List<byte[]> words(byte[] commandLine) {
        List<byte[]> words = new ArrayList<>();
        int begin = 0;
        for (int i = 0; i < commandLine.length; i++) {
            if (commandLine[i] == 0) {
                words.add(java.util.Arrays.copyOfRange(commandLine, begin, i));
                begin = i + 1;
            }
        }
        return words;
    }

    /** Converts an argument to a path. The JVM cannot open a path that the locale's charset cannot encode. */
    @Override
    public Path convert(String text) {
        if (!charset.newEncoder().canEncode(text)) {
            throw unencodable("'" + text + "'");
        }
        try {
            Path path = UserPath.of(text);
            // The JVM would resolve the path against the garbled name, and open or create the wrong directory.
            if (!path.isAbsolute() && workingDirectory.indexOf(REPLACEMENT_CHARACTER) >= 0) {
                throw unencodable("the current directory");
            }
            return path;
        } catch (IllegalArgumentException e) {
            throw new TypeConversionException(e.getMessage());
        }
    }

    private TypeConversionException unencodable(String what) {
        return new TypeConversionException("Java cannot open " + what + " in this locale (" + locale()
                + "): use a UTF-8 locale, for example LC_ALL=C.UTF-8");
    }

    private String locale() {
        for (String name : List.of("LC_ALL", "LC_CTYPE", "LANG")) {
            @Nullable String value = environment.get(name);
            if (value != null && !value.isEmpty()) {
                return name + "=" + value;
            }
        }
        return "none is set";
    }
}
