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

/** Signals a full disk or an exceeded quota. The message has the path and the operating system's reason. */
public final class NoSpaceException extends FileSystemException {
    /** The English ENOSPC message of Linux and macOS. */
    public static final String NO_SPACE = "No space left on device";

    /** Ends the advice for a caller. The operating system reports a lack of inodes as it reports a lack of bytes. */
    public static final String CHECK_INODES = " If the disk has space, check its free inodes ('df -i') and your quota.";

    @Serial
    private static final long serialVersionUID = 1L;

    /** On Linux, every write to this device fails with ENOSPC. */
    private static final String ALWAYS_FULL = "/dev/full";

    /**
     * The word "quota" in glibc's translations. No other file error contains it, and there is no equivalent of
     * /dev/full from which to obtain the localized message.
     */
    private static final Pattern QUOTA = Pattern.compile(
            "quot|kvot|kvót|квот|cuota|cota |kotası|kiintiö|limit dyskowy|όριο χρήσης|hạn ngạch|制限|限额|配額|할당량",
            Pattern.CASE_INSENSITIVE | Pattern.UNICODE_CASE);

    /** The localized ENOSPC message, or null until first needed. */
    private static volatile @Nullable String localText;

    /** Creates an exception for {@code file}, with the operating system's message as the reason. */
    public NoSpaceException(String file, @Nullable String reason) {
        super(file, null, reason == null ? NO_SPACE : reason);
    }

    /**
     * Whether an operating system message means that there is no space. Java exposes only the localized text, not the
     * error code.
     */
    public static boolean isNoSpace(@Nullable String reason) {
        return reason != null && isNoSpace(reason, localText());
    }

    static boolean isNoSpace(String reason, @Nullable String localText) {
        String text = reason.toLowerCase(Locale.ROOT);
        return text.contains("no space left on device")
                || text.contains("not enough space")
                || QUOTA.matcher(reason).find()
                || (localText != null && reason.endsWith(localText));
    }

    /**
     * Returns the localized ENOSPC message. A failed probe is not cached, since the process may have been out of file
     * descriptors.
     */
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
            return null; // not permitted, or out of file descriptors
        }
        return null;
    }
}
