package io.stave.engine.io;

import java.io.File;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.Serial;
import java.nio.file.FileSystemException;
import java.util.Locale;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The disk, or the quota of the user, is full. Its message names the file and holds the reason of the operating system.
 */
public final class NoSpaceException extends FileSystemException {
    /** What Linux and macOS say for ENOSPC, in English. */
    public static final String NO_SPACE = "No space left on device";

    /** The exception is written as Java writes any other. */
    @Serial
    private static final long serialVersionUID = 1L;

    /** On Linux each write to it fails with ENOSPC. */
    private static final String ALWAYS_FULL = "/dev/full";

    /**
     * The word for a quota in the languages of glibc. No other error of a file has it, and there is no file that tells
     * the local text, as there is for a full disk.
     */
    private static final Pattern QUOTA = Pattern.compile(
            "quot|kvot|kvót|квот|cuota|cota |kotası|kiintiö|limit dyskowy|όριο χρήσης|hạn ngạch|制限|限额|配額|할당량",
            Pattern.CASE_INSENSITIVE | Pattern.UNICODE_CASE);

    /** What this system says for ENOSPC, in the language of the process; null until somebody had to know. */
    private static volatile @Nullable String localText;

    /**
     * Creates the exception.
     *
     * @param file the file that could not grow
     * @param reason what the operating system said
     */
    public NoSpaceException(String file, @Nullable String reason) {
        super(file, null, reason == null ? NO_SPACE : reason);
    }

    /**
     * Java knows the error only by its text, which is in the language of the process.
     *
     * @param reason what the operating system said
     * @return true if it means that there is no space
     */
    static boolean means(@Nullable String reason) {
        return reason != null && means(reason, localText());
    }

    static boolean means(String reason, @Nullable String localText) {
        String text = reason.toLowerCase(Locale.ROOT);
        return text.contains("no space left on device")
                || text.contains("not enough space")
                || QUOTA.matcher(reason).find()
                || reason.equals(localText);
    }

    /** Asks the system, again if it could not be asked before: the process may have been out of file handles. */
    static @Nullable String localText() {
        String known = localText;
        if (known == null) {
            known = textOfWritingTo(ALWAYS_FULL);
            localText = known;
        }
        return known;
    }

    private static @Nullable String textOfWritingTo(String full) {
        if (WindowsFiles.IS_WINDOWS || !new File(full).exists()) {
            return null; // opening it would create a regular file
        }
        try (OutputStream out = new FileOutputStream(full)) {
            try {
                out.write(0);
            } catch (IOException e) {
                return e.getMessage();
            }
        } catch (IOException | SecurityException e) {
            return null; // not permitted, or out of file handles
        }
        return null;
    }
}
