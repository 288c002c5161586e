package io.stave.simulation;

import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.WritableFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.UnaryOperator;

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

    /** The content of all files but the locks, to show that a call has changed none. */
    static Map<String, ByteBuffer> contents(SimulatedDirectory disk) {
        Map<String, ByteBuffer> contents = new TreeMap<>();
        list(disk, "").forEach(name -> contents.put(name, ByteBuffer.wrap(read(disk, name))));
        contents.keySet().removeAll(List.of("LOCK", "OWNER"));
        return contents;
    }

    static SegmentHeader header(SimulatedDirectory disk, String segment) {
        try (ReadableFile file = disk.open(segment)) {
            return SegmentHeader.read(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The segments that are compressed, or those that are not. A file that is still being created is neither. */
    static List<String> segments(SimulatedDirectory disk, boolean compressed) {
        return list(disk, ".seg").stream()
                .filter(name ->
                        read(disk, name).length > 0 && header(disk, name).compressed() == compressed)
                .toList();
    }

    static Manifest manifest(SimulatedDirectory disk) {
        try {
            return ManifestFile.read(disk);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** What a power cut keeps of the unsynced operations. A missing fsync shows best if only the last survives. */
    static CrashState anyCrash(SimulatedDirectory disk, Dice dice) {
        if (disk.unsynced().isEmpty()) {
            return CrashState.syncedOnly();
        }
        return dice.of(
                CrashState.syncedOnly(),
                CrashState.random(dice.seed()),
                CrashState.random(dice.seed()),
                CrashState.lastOnly(),
                CrashState.without(dice.among(disk.unsynced()).index()));
    }

    /** Returns what a power cut leaves if the disk keeps only the last unsynced change. */
    static SimulatedDirectory afterCut(SimulatedDirectory disk) {
        return disk.afterCrash(CrashState.lastOnly());
    }

    static boolean isSealed(SimulatedDirectory disk, String segment) {
        return manifest(disk)
                .segment(SegmentNames.parse(segment).orElseThrow())
                .filter(ListedSegment::isSealed)
                .isPresent();
    }

    /** Returns the first offset of these bytes in a file, or -1. */
    static int indexOf(SimulatedDirectory disk, String name, byte[] part) {
        byte[] content = read(disk, name);
        for (int i = 0; i + part.length <= content.length; i++) {
            if (Arrays.equals(content, i, i + part.length, part, 0, part.length)) {
                return i;
            }
        }
        return -1;
    }

    static SimulatedDirectory copy(SimulatedDirectory disk) {
        return disk.afterCrash(CrashState.everything());
    }

    /** Replaces a file, or adds it. */
    static void copy(SimulatedDirectory from, SimulatedDirectory to, String name) {
        to.damage(name, read(from, name));
    }

    /** Puts a new file in the place of any that has this name, as {@code mv} does. It is not synced. */
    static void moveIn(SimulatedDirectory disk, String name, byte[] content) {
        try {
            disk.delete(name);
            try (WritableFile file = disk.create(name)) {
                file.write(ByteBuffer.wrap(content), 0);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static void delete(SimulatedDirectory disk, String... names) {
        try {
            for (String name : names) {
                disk.delete(name);
            }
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

    static void deleteIf(boolean condition, SimulatedDirectory disk, String name) {
        if (condition) {
            delete(disk, name);
        }
    }

    static void editManifest(SimulatedDirectory disk, UnaryOperator<Manifest> change) {
        try {
            ManifestFile.install(disk, change.apply(manifest(disk)));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Copies the segments, hints and blobs that {@code to} lacks. */
    static void addData(SimulatedDirectory from, SimulatedDirectory to) {
        list(from, "").stream()
                .filter(name -> name.matches(".*[.](seg|hint|blob)") && !to.has(name))
                .forEach(name -> copy(from, to, name));
    }
}
