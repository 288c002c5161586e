package io.stave.crashtest;

import io.stave.Stave;
import java.io.Serializable;
import java.lang.StackWalker.StackFrame;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * A place in the application that writes, takes a checkpoint or reports an operation as done: a line together with all
 * its callers, because the innermost frames are often shared helpers. Faults are aimed at the nth call from a site
 * rather than at the nth write, because threads interleave differently in every run.
 *
 * @param frames the application's frames, innermost first, each on a new line
 */
record CallSite(Call call, String frames) implements Serializable {

    enum Call {
        WRITE,
        CHECKPOINT,
        DONE
    }

    private static final String ANY_CALLER = "\n\t(from any caller)";

    /** Libraries whose frames only pass a call on. */
    private static final List<String> INTERCEPTORS =
            List.of("org.jboss.byteman.", "org.mockito.", "org.springframework.aop.", "org.springframework.cglib.");

    private static final ClassValue<Boolean> HAS_CLASS_FILE = new ClassValue<>() {
        @Override
        protected Boolean computeValue(Class<?> type) {
            return type.getResource('/' + type.getName().replace('.', '/') + ".class") != null;
        }
    };

    static CallSite current(Call call) {
        return new CallSite(
                call,
                StackWalker.getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE)
                        .walk(CallSite::applicationFrames));
    }

    private static String applicationFrames(Stream<StackFrame> stack) {
        // A set, so that each depth of a recursion is not a site of its own.
        Set<String> lines = new LinkedHashSet<>();
        for (Iterator<StackFrame> frames = stack.iterator(); frames.hasNext(); ) {
            StackFrame frame = frames.next();
            if (isApplication(frame.getDeclaringClass()) && !isGenerated(frame)) {
                lines.add("\n\tat " + frame);
            } else if (!lines.isEmpty() && runsOnAnyThread(frame.getClassName())) {
                break;
            }
        }
        return String.join("", lines);
    }

    private static boolean isApplication(Class<?> type) {
        String name = type.getName();
        boolean stave = type.getProtectionDomain().equals(Stave.class.getProtectionDomain())
                || name.startsWith("io.stave.crashtest.");
        return !stave && !type.getModule().isNamed() && INTERCEPTORS.stream().noneMatch(name::startsWith);
    }

    /** Proxies and mocks have no source, and another name in each JVM. */
    private static boolean isGenerated(StackFrame frame) {
        return (frame.getFileName() == null || frame.getLineNumber() < 0)
                && !HAS_CLASS_FILE.get(frame.getDeclaringClass());
    }

    /** Timing decides which thread runs a callback or a part of a parallel stream, and so what is below it. */
    private static boolean runsOnAnyThread(String className) {
        return className.startsWith("java.util.concurrent.CompletableFuture")
                || className.startsWith("java.util.concurrent.ForkJoinTask");
    }

    /** Returns the site that stands for this one's innermost line, whatever calls it. */
    CallSite fromAnyCaller() {
        int second = frames.indexOf('\n', 1);
        return new CallSite(call, (second < 0 ? frames : frames.substring(0, second)) + ANY_CALLER);
    }

    boolean isFromAnyCaller() {
        return frames.endsWith(ANY_CALLER);
    }

    /** Identifies the site across JVMs. */
    int id() {
        return (call + frames).hashCode();
    }

    /** The innermost frame's file and line. */
    String line() {
        int open = frames.indexOf('(');
        return open < 0 || frames.equals(ANY_CALLER) ? "?" : frames.substring(open + 1, frames.indexOf(')', open));
    }
}
