package io.stave.crashtest;

import java.io.OutputStream;
import java.io.PrintStream;

/** Passes on the first mebibyte of a workload's output. The test's JVM holds the output of its children in memory. */
final class CappedOutput extends OutputStream {

    private static final int MAX_BYTES = 1 << 20;

    private final PrintStream out;
    private int remaining = MAX_BYTES;

    CappedOutput(PrintStream out) {
        this.out = out;
    }

    @Override
    public void write(int b) {
        write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public synchronized void write(byte[] bytes, int offset, int length) {
        if (remaining > 0) {
            out.write(bytes, offset, Math.min(length, remaining));
            remaining -= length;
            if (remaining <= 0) {
                out.println("\n[output truncated after " + MAX_BYTES + " bytes]");
            }
        }
    }
}
