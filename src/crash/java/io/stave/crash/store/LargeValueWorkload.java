package io.stave.crash.store;

import io.stave.BlobReader;
import io.stave.BlobUpload;
import io.stave.PendingUpload;
import io.stave.Stave;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;

/**
 * A child process with a small heap that operates on one large value. It reports its progress so that it can be killed
 * partway through.
 */
final class LargeValueWorkload {

    /** Tags the index of an acknowledged upload chunk. */
    static final String SENT = "SENT";

    /** Printed after each sixteenth of a stream, with the number of earlier parts. */
    static final String PART = "PART";

    /** Tags the chunks that a resumed upload already had. */
    static final String FOUND = "FOUND";

    /** Tags the digest of the value, read as a verified stream. */
    static final String STREAMED = "STREAMED";

    /** Tags the digest of the file that the value was transferred to. */
    static final String TRANSFERRED = "TRANSFERRED";

    /** How many parts a stream has. */
    static final int PARTS = 16;

    /** The key's value before the upload. */
    static final byte[] OLD = "old".getBytes(StandardCharsets.US_ASCII);

    private static final byte[] KEY = "large".getBytes(StandardCharsets.US_ASCII);

    private final Stave store;
    private final LargeValue value;

    private LargeValueWorkload(Stave store, LargeValue value) {
        this.store = store;
        this.value = value;
    }

    /** The child's task. */
    enum Action {
        UPLOAD,
        RESUME,
        PUT,
        READ
    }

    static List<String> arguments(Action action, Path directory, LargeValue value) {
        return List.of(action.name(), directory.toString(), "" + value.seed(), "" + value.length());
    }

    /** Arguments: action, store directory, and the value's seed and length. */
    public static void main(String[] arguments) throws IOException {
        Path directory = Path.of(arguments[1]);
        LargeValue value = new LargeValue(Long.parseLong(arguments[2]), Long.parseLong(arguments[3]));
        try (Stave store = Stave.open(directory)) {
            Run.print(Run.READY, arguments[0]);
            LargeValueWorkload work = new LargeValueWorkload(store, value);
            switch (Action.valueOf(arguments[0])) {
                case UPLOAD -> work.upload();
                case RESUME -> work.resume();
                case PUT -> work.put();
                case READ -> work.read(directory.resolveSibling("transferred"));
            }
        }
        Run.print(Run.CLOSED, "");
    }

    private void upload() {
        store.put(KEY, OLD);
        try (BlobUpload upload = store.beginUpload(KEY)) {
            sendMissing(upload);
        }
    }

    private void resume() {
        List<PendingUpload> pending = store.uploads();
        if (pending.size() != 1 || !Arrays.equals(KEY, pending.get(0).key())) {
            Run.print(Run.VIOLATION, "uploads: " + pending);
            return;
        }
        if (!Arrays.equals(OLD, store.get(KEY))) {
            Run.print(Run.VIOLATION, "the key's value changed before the upload was committed");
        }
        try (BlobUpload upload = store.resumeUpload(pending.get(0).id())) {
            Run.print(FOUND, upload.chunks().toString());
            sendMissing(upload);
            long unused = upload.commit();
        }
        if (!store.uploads().isEmpty()) {
            Run.print(Run.VIOLATION, "an upload is left after the commit");
        }
    }

    /** Sends the missing chunks in a seeded random order, since any order is allowed. */
    private void sendMissing(BlobUpload upload) {
        List<Integer> missing = new ArrayList<>();
        for (int i = 0; i < value.chunks(upload.chunkLength()); i++) {
            missing.add(i);
        }
        Collections.shuffle(missing, new Random(value.seed()));
        missing.removeAll(upload.chunks());
        for (int index : missing) {
            upload.write(index, value.chunk(index, upload.chunkLength()));
            Run.print(SENT, "" + index);
        }
    }

    private void put() throws IOException {
        long part = value.length() / PARTS;
        long[] output = new long[1];
        InputStream stream = value.stream(read -> {
            while (read >= output[0] * part) {
                Run.print(PART, "" + output[0]++);
            }
        });
        long unused = store.put(KEY, stream);
    }

    private void read(Path file) throws IOException {
        try (BlobReader reader = store.openReader(KEY)) {
            if (reader == null) {
                Run.print(Run.VIOLATION, "the key is absent");
                return;
            }
            Run.print(STREAMED, LargeValue.digest(reader.stream()));
            try (FileChannel target = FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
                for (long at = 0; at < reader.size(); ) {
                    at += reader.transferTo(at, reader.size() - at, target);
                }
            }
        }
        try (InputStream in = Files.newInputStream(file)) {
            Run.print(TRANSFERRED, LargeValue.digest(in));
        }
        Files.delete(file);
    }
}
