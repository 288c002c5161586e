package io.stave.engine.damage;

import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.model.ModelValue;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The files of an intact store, with everything needed to check it after corruption.
 *
 * @param files the content of each file
 * @param states every state that the store went through, from empty to final
 * @param log the locations of the writes in its unsealed segments, and the evidence that they were synced
 * @param listed the segments in the MANIFEST, by file name
 * @param earlier its files at earlier times
 * @param keys every key it ever held, and some that it never held
 */
record StoreImage(
        String name,
        Map<String, byte[]> files,
        List<Map<Integer, ModelValue>> states,
        UnsealedWrites log,
        Manifest manifest,
        Set<String> listed,
        List<Map<String, byte[]>> earlier,
        Set<Integer> keys,
        SimulatedDirectory disk) {

    static StoreImage of(
            String name,
            Map<String, byte[]> files,
            List<Map<Integer, ModelValue>> states,
            TreeMap<Long, Integer> stateOf,
            List<Map<String, byte[]>> earlier) {
        SimulatedDirectory disk = new SimulatedDirectory();
        files.forEach(disk::damage);
        try {
            Manifest manifest = ManifestFile.read(disk);
            Set<String> listed = new TreeSet<>();
            for (ListedSegment segment : manifest.segments()) {
                listed.add(SegmentNames.segment(segment.id()));
            }
            Set<Integer> keys = new TreeSet<>(Set.of(9, 99));
            states.forEach(state -> keys.addAll(state.keySet()));
            UnsealedWrites log = UnsealedWrites.of(files, manifest, stateOf, states.size() - 1);
            return new StoreImage(name, files, states, log, manifest, listed, earlier, keys, disk);
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    Map<Integer, ModelValue> contents() {
        return states.get(states.size() - 1);
    }

    StoreId storeId() {
        return manifest.storeId();
    }

    byte[] file(String file) {
        byte[] bytes = files.get(file);
        if (bytes == null) {
            throw new IllegalArgumentException(name + " has no file " + file);
        }
        return bytes;
    }

    List<String> files(String suffix) {
        return files.keySet().stream().filter(file -> file.endsWith(suffix)).toList();
    }

    /** Returns a copy that can be damaged. */
    SimulatedDirectory copy() {
        return disk.afterCrash(CrashState.everything());
    }

    /** Returns the length of a file without the writer's zero fill. */
    int lengthWithoutZeroFill(String file) {
        byte[] bytes = file(file);
        int end = bytes.length;
        while (end > 0 && bytes[end - 1] == 0) {
            end--;
        }
        return file.endsWith(".seg") ? Math.min(bytes.length, end + 8) : bytes.length;
    }

    @Override
    public String toString() {
        return name;
    }
}
