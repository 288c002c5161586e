package io.stave.engine.segments;

import io.stave.engine.common.Worker;
import io.stave.engine.keydir.Keydir;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Copies a keydir into memory while it is already in use. After a clean close its larger parts are used where they lie,
 * in the file KEYDIR, mapped ({@link io.stave.engine.keydir.KeydirRestorer#use}). After the copy the keydir depends on
 * no disk. Runs on the thread {@code stave-keydir}, which ends then.
 */
public final class KeydirWarmup {

    private final Keydir keydir;
    private final Consumer<Throwable> failed;
    private final boolean inline;
    private volatile @Nullable Thread thread;
    private volatile boolean ended;

    /**
     * Creates it.
     *
     * @param failed takes the failure if a part cannot be copied, because there is no memory, or the disk has failed
     *     and the part may lack keys
     * @param inline whether {@link #start} copies everything before it returns
     */
    public KeydirWarmup(Keydir keydir, Consumer<Throwable> failed, boolean inline) {
        this.keydir = keydir;
        this.failed = failed;
        this.inline = inline;
    }

    /** Begins if there is anything to copy. If there is no memory for the thread, {@link #finish} copies. */
    public void start() {
        if (!keydir.hasPartsInPlace()) {
            return;
        }
        if (inline) {
            copy();
            return;
        }
        Thread created = new Thread(this::copy, "stave-keydir");
        created.setDaemon(true);
        try {
            created.start();
            thread = created;
        } catch (OutOfMemoryError e) {
            return;
        }
    }

    private void copy() {
        try {
            boolean more = true;
            while (more && !ended) {
                more = keydir.copyNextPart();
            }
        } catch (Throwable e) {
            ended = true;
            failed.accept(e);
        }
    }

    /**
     * Waits until everything is copied. A merge needs that: it drops the records that the keydir does not know, and a
     * part that the disk has damaged would know none.
     *
     * @return false if copying was ended, or has failed
     */
    public boolean finish() {
        Worker.joinUninterruptibly(thread);
        if (keydir.hasPartsInPlace()) {
            copy();
        }
        return !keydir.hasPartsInPlace();
    }

    /** Ends copying, and returns when nothing uses the keydir any more. */
    public void end() {
        ended = true;
        Worker.joinUninterruptibly(thread);
    }
}
