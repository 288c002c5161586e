package io.stave.simulation;

import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.WritableFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.List;

/** Access to simulated files from outside any process. No fault may be pending. */
final class Disks {

    private Disks() {}

    static List<String> list(SimulatedDirectory disk, String suffix) {
        try {
            return disk.list().stream().filter(name -> name.endsWith(suffix)).toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static byte[] read(SimulatedDirectory disk, String name) {
        try {
            return disk.content(name);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static void delete(SimulatedDirectory disk, String name) {
        try {
            disk.delete(name);
            disk.forceNames();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Creates a file as long as the buffer's capacity. What follows its limit is a hole, as in a preallocated segment.
     */
    static void writeSparse(SimulatedDirectory disk, String name, ByteBuffer content) {
        try (WritableFile file = disk.create(name)) {
            file.write(content, 0);
            file.extend(content.capacity());
            file.force();
            disk.forceNames();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
