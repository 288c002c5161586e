package io.stave.engine.repair;

import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Collection;

/** The directory in which a repair keeps every file that it drops data from. */
final class Quarantine {

    private static final int CHUNK = 1 << 20;

    private final StoreDirectory store;
    private final StoreDirectory directory;

    Quarantine(StoreDirectory store, StoreDirectory directory) {
        this.store = store;
        this.directory = directory;
    }

    /** Durably keeps those of the files that exist. Hard links need no space, and a repair modifies no file. */
    void keep(Collection<String> names) throws IOException {
        for (String name : names) {
            if (store.exists(name)) {
                directory.delete(name);
                if (directory.link(store, name)) {
                    directory.force(name);
                } else {
                    copy(name);
                }
            }
        }
        directory.forceNames();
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
