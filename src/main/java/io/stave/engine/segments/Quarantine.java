package io.stave.engine.segments;

import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Collection;

/** A directory that keeps the files which a repair or the update of a checkpoint removes, and loses none (I20). */
public final class Quarantine {

    private static final int CHUNK = 1 << 20;

    private final StoreDirectory store;
    private final StoreDirectory directory;

    public Quarantine(StoreDirectory store, StoreDirectory directory) {
        this.store = store;
        this.directory = directory;
    }

    /** Durably keeps those of the files that exist. Hard links need no space, and the files are never modified. */
    public void keep(Collection<String> names) throws IOException {
        for (String name : names) {
            if (store.exists(name)) {
                vacate(name);
                if (directory.link(store, name)) {
                    directory.force(name);
                } else {
                    copy(name);
                }
            }
        }
        directory.forceNames();
    }

    /**
     * Undoes {@link #keep} for those of the files that the store still has. Their links would keep merges from freeing
     * space. No open may be about to delete them.
     */
    public void release(Collection<String> names) throws IOException {
        for (String name : names) {
            if (directory.exists(name) && store.exists(name) && isDuplicate(name)) {
                directory.delete(name);
            }
        }
    }

    /** Renames an earlier file of this name, unless an interrupted attempt has made it from the same file. */
    private void vacate(String name) throws IOException {
        if (!directory.exists(name)) {
            return;
        }
        if (isDuplicate(name)) {
            directory.delete(name);
            return;
        }
        int number = 1;
        while (directory.exists(name + "." + number)) {
            number++;
        }
        directory.rename(name, name + "." + number);
        directory.forceNames();
    }

    private boolean isDuplicate(String name) throws IOException {
        return directory.shares(store, name) || isPrefix(name);
    }

    private boolean isPrefix(String name) throws IOException {
        try (ReadableFile earlier = directory.open(name);
                ReadableFile current = store.open(name)) {
            ByteBuffer kept = ByteBuffer.allocate(CHUNK);
            ByteBuffer original = ByteBuffer.allocate(CHUNK);
            for (long at = 0; earlier.read(kept.clear(), at) > 0; at += kept.limit()) {
                current.read(original.clear().limit(kept.position()), at);
                if (!kept.flip().equals(original.flip())) {
                    return false;
                }
            }
            return true;
        }
    }

    private void copy(String name) throws IOException {
        try (ReadableFile from = store.open(name);
                WritableFile to = directory.create(name)) {
            ByteBuffer chunk = ByteBuffer.allocate(CHUNK);
            for (long at = 0; from.read(chunk.clear(), at) > 0; ) {
                int bytes = chunk.flip().remaining();
                to.write(chunk, at);
                at += bytes;
            }
            to.force();
        }
    }
}
