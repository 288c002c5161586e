package io.stave;

import java.util.List;

/**
 * Thrown when the keydir selected with {@link Options#keydir(Keydir)} cannot be used in this JVM. Nothing was opened or
 * changed. The message lists what is missing, including the JVM flags to add. The same store can always be opened with
 * {@link Keydir#COMPACT} instead.
 *
 * @since 0.1
 */
public final class KeydirUnavailableException extends StaveException {
    private static final long serialVersionUID = 1L;

    private final String[] flags;

    /**
     * Reports unmet requirements.
     *
     * @param problems one sentence for each problem other than a missing flag
     * @param flags the missing JVM flags
     */
    public KeydirUnavailableException(List<String> problems, List<String> flags) {
        super(message(problems, flags), null);
        this.flags = flags.toArray(String[]::new);
    }

    /**
     * Reports that the keydir's memory could not be allocated.
     *
     * @param problem a sentence describing the failed allocation
     * @param cause the exception thrown by Chronicle Map
     */
    public KeydirUnavailableException(String problem, Throwable cause) {
        super(message(List.of(problem), List.of()), cause);
        this.flags = new String[] {};
    }

    private static String message(List<String> problems, List<String> flags) {
        StringBuilder text = new StringBuilder("Keydir.CHRONICLE cannot be used here.");
        for (String problem : problems) {
            text.append("\n- ").append(problem);
        }
        if (!flags.isEmpty()) {
            text.append("\n- Missing JVM flags: start with\n  java ").append(String.join(" ", flags));
        }
        return text.append("\nKeydir.COMPACT, the default, opens the same store and needs none of this.")
                .toString();
    }

    /** {@return the missing JVM flags, as they are written on the command line} */
    public List<String> flags() {
        return List.of(flags);
    }
}
