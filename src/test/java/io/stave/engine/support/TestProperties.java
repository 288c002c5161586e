package io.stave.engine.support;

/** The system properties of a campaign. */
public final class TestProperties {

    private TestProperties() {}

    /** The build passes {@code stave.test.seed} on under another name, and empty for a fresh seed. */
    public static long seed(long fresh) {
        return parse("stave.test.seed", System.getProperty("stave.crash.seed", ""), fresh);
    }

    /** Unlike {@link Long#getLong}, rejects a malformed value. */
    public static long number(String name, long fallback) {
        return parse(name, System.getProperty(name, ""), fallback);
    }

    private static long parse(String name, String text, long fallback) {
        try {
            return text.isEmpty() ? fallback : Long.parseLong(text);
        } catch (NumberFormatException e) {
            throw new IllegalArgumentException(name + " must be a whole number, got '" + text + "'", e);
        }
    }
}
