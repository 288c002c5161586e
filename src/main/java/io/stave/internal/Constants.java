package io.stave.internal;

/** The constants that {@code Stave} publishes. The engine reads them here, since {@code Stave} depends on all of it. */
public final class Constants {
    public static final int MAX_KEY_LENGTH = 65_535;
    public static final int MAX_VALUE_LENGTH = 16 * 1024 * 1024;
    public static final int MAX_BATCH_BYTES = 64 * 1024 * 1024;
    public static final long NO_VERSION = 0L;

    private Constants() {}
}
