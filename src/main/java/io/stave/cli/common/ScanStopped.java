package io.stave.cli.common;

/** Thrown by a visitor to stop a scan early. */
public final class ScanStopped extends RuntimeException {

    private static final long serialVersionUID = 1L;

    /** Has no stack trace, since it only serves as control flow. */
    public ScanStopped() {
        super(null, null, false, false);
    }

    /** Runs a scan that may be stopped with this exception. */
    public static void catching(Runnable walk) {
        try {
            walk.run();
        } catch (ScanStopped enough) {
            return;
        }
    }
}
