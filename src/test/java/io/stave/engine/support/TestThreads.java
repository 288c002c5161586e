package io.stave.engine.support;

import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.IndexSettings;
import io.stave.engine.common.NanoClock;
import io.stave.engine.common.Scheduler;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** A private scheduler whose threads a test can count and limit. */
public final class TestThreads {

    private final List<Thread> started = new CopyOnWriteArrayList<>();
    private volatile int limit = Integer.MAX_VALUE;

    public final EngineSettings settings = new EngineSettings(
            new Scheduler(this::create), EngineSettings.DEFAULT.imageKeys(), NanoClock.SYSTEM, IndexSettings.DEFAULT);

    /** Fails here and not in {@code Thread.start}, which executors bypass from Java 21 on. */
    private synchronized Thread create(Runnable body) {
        if (alive().size() >= limit) {
            throw new OutOfMemoryError("unable to create native thread, says this test");
        }
        Thread thread = new Thread(body);
        started.add(thread);
        thread.setDaemon(true);
        return thread;
    }

    /** Refuses new threads while this many are alive. */
    public void limit(int threads) {
        limit = threads;
    }

    public List<Thread> alive() {
        return started.stream()
                .filter(thread -> thread.getState() != Thread.State.TERMINATED)
                .toList();
    }
}
