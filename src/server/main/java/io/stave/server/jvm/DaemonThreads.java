package io.stave.server.jvm;

import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicInteger;

/** Creates the server's background threads. They are daemons, so a stuck one cannot keep the JVM from exiting. */
public final class DaemonThreads {

    private static final long DEFAULT_STACK = 0;

    private DaemonThreads() {}

    /** {@return a thread that has not been started} */
    public static Thread create(String name, Runnable task) {
        return create(name, DEFAULT_STACK, task);
    }

    /** {@return a thread with the given stack size that has not been started} */
    public static Thread create(String name, long stackBytes, Runnable task) {
        Thread thread = new Thread(null, task, name, stackBytes);
        thread.setDaemon(true);
        return thread;
    }

    /** {@return a factory whose threads all have the same name} */
    public static ThreadFactory named(String name) {
        return task -> create(name, task);
    }

    /** {@return a factory of threads named {@code prefix-1}, {@code prefix-2}, and so on} */
    public static ThreadFactory numbered(String prefix) {
        return numbered(prefix, DEFAULT_STACK);
    }

    /** {@return a factory of numbered threads with the given stack size} */
    public static ThreadFactory numbered(String prefix, long stackBytes) {
        AtomicInteger number = new AtomicInteger();
        return task -> create(prefix + "-" + number.incrementAndGet(), stackBytes, task);
    }
}
