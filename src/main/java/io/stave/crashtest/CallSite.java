package io.stave.crashtest;

import io.stave.Stave;
import java.lang.StackWalker.StackFrame;
import java.util.Iterator;
import java.util.stream.Stream;

/**
 * A place in the application that writes, or that reports an operation as done. Faults are aimed at the nth call from a
 * site rather than at the nth write, because threads interleave differently in every run.
 *
 * @param frames the application's innermost frames, each on a new line
 */
record CallSite(Call call, String frames) {

    enum Call {
        WRITE,
        DONE
    }

    /** The innermost frame is often a shared helper, which does not identify the call. */
    private static final int MAX_FRAMES = 3;

    static CallSite current(Call call) {
        return new CallSite(
                call,
                StackWalker.getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE)
                        .walk(CallSite::applicationFrames));
    }

    private static String applicationFrames(Stream<StackFrame> stack) {
        StringBuilder text = new StringBuilder();
        int count = 0;
        for (Iterator<StackFrame> frames = stack.iterator(); frames.hasNext() && count < MAX_FRAMES; ) {
            StackFrame frame = frames.next();
            if (isApplication(frame.getDeclaringClass())) {
                text.append("\n\tat ").append(frame);
                count++;
            } else if (count > 0 && frame.getClassName().startsWith("java.util.concurrent.CompletableFuture")) {
                break; // timing decides which thread runs a callback, and so what is below it
            }
        }
        return text.toString();
    }

    private static boolean isApplication(Class<?> type) {
        String name = type.getName();
        boolean stave = type.getProtectionDomain().equals(Stave.class.getProtectionDomain())
                || name.startsWith("io.stave.crashtest.");
        return !stave && !type.getModule().isNamed() && !name.startsWith("org.jboss.byteman.");
    }

    /** Identifies the site across JVMs. */
    int id() {
        return (call + frames).hashCode();
    }

    /** The innermost frame's file and line. */
    String line() {
        int open = frames.indexOf('(');
        return open < 0 ? "?" : frames.substring(open + 1, frames.indexOf(')', open));
    }
}
