package io.stave.compare.work;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.zip.CRC32C;

/** The limit for cold gets: one {@code pread} of a record's length from an open segment, a copy and a checksum. */
final class BareReads implements AutoCloseable {
    private static final int RECORD_HEADER = 20;

    /** The segments, as if concatenated, by the position at which each starts. */
    private final TreeMap<Long, FileChannel> segments = new TreeMap<>();

    private final int recordBytes;
    private long length;

    BareReads(Context context) throws IOException {
        recordBytes = RECORD_HEADER + Keys.BYTES + context.valueBytes();
        for (Path file : Directories.files(context.directory())) {
            if (file.toString().endsWith(".seg") && Files.size(file) > recordBytes) {
                segments.put(length, FileChannel.open(file));
                length += Files.size(file) - recordBytes;
            }
        }
    }

    WorkerGroup.Worker worker(SplittableRandom random) {
        ByteBuffer buffer = ByteBuffer.allocateDirect(recordBytes);
        CRC32C checksum = new CRC32C();
        return () -> {
            long position = random.nextLong(length);
            Map.Entry<Long, FileChannel> segment = segments.floorEntry(position);
            segment.getValue().read(buffer.clear(), position - segment.getKey());
            byte[] record = new byte[recordBytes];
            buffer.flip().get(record);
            checksum.update(record);
            return 1;
        };
    }

    @Override
    public void close() throws IOException {
        for (FileChannel segment : segments.values()) {
            segment.close();
        }
    }
}
