package io.stave.engine.damage;

import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StaveReader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.support.Silence;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;

/**
 * A child program that truncates a segment while open stores have it mapped, and keeps reading. It runs in its own
 * process because a bug here crashes the JVM.
 *
 * <p>It must run interpreted. On Java 17, compiled code throws the platform's {@link InternalError} asynchronously, at
 * an arbitrary later point, so only the synchronous case can be tested.
 */
final class TruncateWhileMapped {

    private static final int KEYS = 60;
    private static final int ROUNDS = 3;

    private TruncateWhileMapped() {}

    private static byte[] key(int i) {
        return new byte[] {(byte) i};
    }

    private static byte[] value(int i) {
        byte[] value = new byte[i % 3 == 0 ? 100 : 20_000];
        Arrays.fill(value, (byte) i);
        return value;
    }

    /** The argument is the path of the store to create. */
    public static void main(String[] arguments) throws IOException {
        Silence.enable();
        Path path = Path.of(arguments[0]);
        Options options = Options.defaults().mergePolicy(MergePolicy.manual());
        try (Stave store = Stave.open(path, options)) {
            for (int i = 0; i < KEYS; i++) {
                store.put(key(i), value(i));
            }
        }
        try (Stave store = Stave.open(path, options);
                ReadOnlyStave reader = Stave.openReadOnly(path, options)) {
            store.put(key(0), value(0)); // so that there is something to merge
            try (FileChannel file = FileChannel.open(path.resolve(SegmentNames.segment(1)), StandardOpenOption.WRITE)) {
                file.truncate(file.size() / 2);
            }
            for (int round = 0; round < ROUNDS; round++) {
                read(store);
                read(reader);
            }
            walk(store);
            System.out.println(store.merge());
            store.put(key(KEYS), value(KEYS));
            read(store);
        }
        System.out.println("DONE");
    }

    private static void read(StaveReader store) {
        int refused = 0;
        for (int i = 0; i < KEYS; i++) {
            try {
                if (!Arrays.equals(value(i), store.get(key(i)))) {
                    throw new AssertionError("key " + i + " is wrong");
                }
            } catch (StaveException e) {
                refused++;
            }
        }
        if (refused == 0 || refused == KEYS) {
            throw new AssertionError(refused + " of " + KEYS + " reads failed");
        }
    }

    private static void walk(Stave store) {
        try (Snapshot snapshot = store.snapshot();
                Snapshot.Cursor<Entry> entries = snapshot.entriesInDiskOrder()) {
            while (entries.hasNext()) {
                Entry entry = entries.next();
                if (!Arrays.equals(value(entry.key()[0]), entry.value())) {
                    throw new AssertionError("key " + entry.key()[0] + " is wrong");
                }
            }
            throw new AssertionError("the scan did not detect the truncation");
        } catch (StaveException e) {
            System.out.println(e);
        }
    }
}
