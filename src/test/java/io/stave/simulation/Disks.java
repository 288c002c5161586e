package io.stave.simulation;

import io.stave.engine.io.SimulatedDirectory;
import java.io.IOException;
import java.io.UncheckedIOException;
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
}
