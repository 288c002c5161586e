package io.stave.engine.common;

import io.stave.engine.lock.Interrupts;
import io.stave.engine.lock.Platform;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * A cached thread pool without locks, in which a task runs unless {@link #execute} throws (I22). The idle threads of a
 * {@code ThreadPoolExecutor} allocate. On a full heap one can die while it is queued for a task, which is then lost.
 */
final class ThreadPool implements Executor {

    private static final long KEEP_ALIVE_NANOS = TimeUnit.SECONDS.toNanos(2);
    private static final long EXIT_POLL_NANOS = TimeUnit.MICROSECONDS.toNanos(100);

    private final ThreadFactory factory;

    /** Oldest first. Tasks prefer those, so that surplus threads time out. */
    private final Queue<Member> members = new ConcurrentLinkedQueue<>();

    private volatile boolean closed;

    ThreadPool(ThreadFactory factory) {
        this.factory = factory;
    }

    /** Also works after {@link #close}, on a thread that exits after the task. */
    @Override
    public void execute(Runnable task) {
        for (Member member : members) {
            if (member.claim()) {
                member.task = task;
                Platform.unpark(member.thread);
                return;
            }
        }
        Member member = new Member(task);
        try {
            members.removeIf(Member::hasExited);
            members.add(member);
            member.thread.start();
        } finally {
            member.starting = false;
        }
    }

    /** Waits for the threads to exit, but not for a long task. */
    void close() {
        closed = true;
        for (Member member : members) {
            Platform.unpark(member.thread);
        }
        long deadline = Platform.nanoTime() + KEEP_ALIVE_NANOS;
        for (Member member = members.poll(); member != null; member = members.poll()) {
            // Thread.join waits in a monitor, which would pin a virtual thread.
            while (member.thread != Thread.currentThread() && !member.hasExited() && Platform.nanoTime() < deadline) {
                Interrupts.sleepThrough(EXIT_POLL_NANOS);
            }
        }
    }

    private final class Member implements Runnable {
        private static final int CLAIMED = 0;
        private static final int IDLE = 1;

        /** Not an {@code AtomicBoolean}, whose first use allocates. */
        private final AtomicInteger state = new AtomicInteger(CLAIMED);

        final Thread thread = factory.newThread(this);
        volatile boolean starting = true;
        volatile @Nullable Runnable task;

        Member(Runnable first) {
            task = first;
        }

        /** Takes an idle thread, to give it a task or to let it exit. */
        boolean claim() {
            return state.get() == IDLE && state.compareAndSet(IDLE, CLAIMED);
        }

        boolean hasExited() {
            return !starting && !thread.isAlive();
        }

        @Override
        public void run() {
            do {
                try {
                    Thread.interrupted();
                    Objects.requireNonNull(task).run();
                } finally {
                    task = null;
                }
            } while (awaitTask());
        }

        private boolean awaitTask() {
            long deadline = Platform.nanoTime() + KEEP_ALIVE_NANOS;
            state.set(IDLE);
            while (task == null) {
                long left = closed ? 0 : deadline - Platform.nanoTime();
                if (left <= 0 && claim()) {
                    return false;
                }
                Thread.interrupted();
                Platform.park(this, left > 0 ? left : KEEP_ALIVE_NANOS);
            }
            return true;
        }
    }
}
