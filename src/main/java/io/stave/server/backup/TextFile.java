package io.stave.server.backup;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Files that people write by hand: in UTF-8, or as a byte-order mark says, which editors of Windows put before it. */
public final class TextFile {

    /** Stands for bytes that are no text. */
    public static final char BAD = '\ufffd';

    private static final char MARK = '\ufeff';

    private TextFile() {}

    /** Reads one, without its byte-order mark. */
    public static String read(Path file) throws IOException {
        byte[] bytes = bytes(file);
        int first = bytes.length < 2 ? 0 : (bytes[0] & 0xff) << Byte.SIZE | bytes[1] & 0xff;
        Charset charset = first == 0xfeff
                ? StandardCharsets.UTF_16BE
                : first == 0xfffe ? StandardCharsets.UTF_16LE : StandardCharsets.UTF_8;
        String text = new String(bytes, charset);
        return !text.isEmpty() && text.charAt(0) == MARK ? text.substring(1) : text;
    }

    /** Reads a file that somebody has named, which may be a directory: Java does not say which. */
    public static byte[] bytes(Path file) throws IOException {
        if (Files.isDirectory(file)) {
            throw new FileSystemException(file.toString(), null, "is a directory");
        }
        return Files.readAllBytes(file);
    }
}
