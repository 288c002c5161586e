package io.stave.engine.format.blob;

import java.util.HexFormat;
import java.util.OptionalLong;

/**
 * File names of blobs and upload journals: the id as 16 lowercase hex digits, followed by {@code .blob} or
 * {@code .upload}.
 */
public final class BlobNames {

    private static final String BLOB = ".blob";
    private static final String UPLOAD = ".upload";
    private static final int DIGITS = 16;

    private BlobNames() {}

    public static String blob(long id) {
        return HexFormat.of().toHexDigits(id) + BLOB;
    }

    /** Returns the file name of an upload journal. */
    public static String upload(long id) {
        return HexFormat.of().toHexDigits(id) + UPLOAD;
    }

    /** Parses a blob file name. Returns empty for any other name. */
    public static OptionalLong parseBlob(String name) {
        return parse(name, BLOB);
    }

    /** Parses an upload journal file name. Returns empty for any other name. */
    public static OptionalLong parseUpload(String name) {
        return parse(name, UPLOAD);
    }

    private static OptionalLong parse(String name, String suffix) {
        if (!name.endsWith(suffix) || !name.matches("[0-9a-f]{" + DIGITS + "}\\.[a-z]+")) {
            return OptionalLong.empty();
        }
        return OptionalLong.of(HexFormat.fromHexDigitsToLong(name, 0, DIGITS));
    }
}
