package io.stave.server.backup;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Reads hand-edited text files. They are UTF-8 unless a byte-order mark, as added by Windows editors, says otherwise.
 */
public final class TextFile {

    /** The character that replaces undecodable bytes. */
    public static final char REPLACEMENT_CHAR = '\ufffd';

    private static final char BYTE_ORDER_MARK = '\ufeff';

    private TextFile() {}

    /** Reads a file, dropping any byte-order mark. */
    public static String read(Path file) throws IOException {
        byte[] bytes = bytes(file);
        int first = bytes.length < 2 ? 0 : ((bytes[0] & 0xff) << Byte.SIZE) | (bytes[1] & 0xff);
        Charset charset = first == 0xfeff
                ? StandardCharsets.UTF_16BE
                : first == 0xfffe ? StandardCharsets.UTF_16LE : StandardCharsets.UTF_8;
        String text = new String(bytes, charset);
        return !text.isEmpty() && text.charAt(0) == BYTE_ORDER_MARK ? text.substring(1) : text;
    }

    /** Reads a user-supplied path. If it is a directory the error names it, unlike the JDK's. */
    public static byte[] bytes(Path file) throws IOException {
        if (Files.isDirectory(file)) {
            throw new FileSystemException(file.toString(), null, "is a directory");
        }
        return Files.readAllBytes(file);
    }
}
