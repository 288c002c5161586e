package io.stave.compare.work;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.SplittableRandom;
import java.util.zip.CRC32C;

/**
 * Measures the machine's read limit for the peers' data. A table with one {@value #SLOT}-byte slot per key, in random
 * order, locates the record, which is copied from a mapped file and checksummed with CRC32C. A second variant makes two
 * dependent reads that touch only the first bytes of the slot and the record.
 */
final class ReadLimits {
    private static final int SLOT = 32;
    private static final int RECORD_HEADER = 20;
    private static final long REGION = 1L << 30;
    private static final int SOME = 64;

    private final long count;
    private final int record;
    private final Mapped table;
    private final Mapped records;
    private final int valueBytes;

    private ReadLimits(Context context) throws IOException {
        count = context.keyCount();
        valueBytes = context.valueBytes();
        record = RECORD_HEADER + Keys.BYTES + valueBytes;
        Path directory = context.directory();
        table = new Mapped(directory.resolve("table"), count, SLOT, FileChannel.MapMode.PRIVATE);
        records = new Mapped(directory.resolve("records"), count, record, FileChannel.MapMode.READ_ONLY);
        for (long i = 0; i < count; i++) {
            table.region(i).putLong(table.offset(i), Long.remainderUnsigned(Keys.mix(i), count));
        }
        // Warm up as for the peers, because first touching a page can cost as much as many reads.
        long sum = 0;
        for (long i = 0; i < count; i++) {
            sum += records.slot(i);
        }
        consume(sum);
    }

    /** Runs both read variants in turn, on several threads. */
    static Results reads(Context context, int threads) throws Exception {
        ReadLimits limits = new ReadLimits(context);
        double seconds = context.seconds();
        Results figures = WorkerGroup.measure(threads, seconds, thread -> limits.copies(context.seed() + thread));
        Results looks = WorkerGroup.measure(threads, seconds, thread -> limits.looks(context.seed() + thread));
        figures.set("twoReadsPerSecond", looks.all().get(Results.RATE));
        ProcessStats.memory(figures);
        return figures;
    }

    private WorkerGroup.Worker copies(long seed) {
        SplittableRandom random = new SplittableRandom(seed);
        CRC32C crc = new CRC32C();
        return () -> {
            long sum = 0;
            for (int i = 0; i < SOME; i++) {
                long at = table.slot(random.nextLong(count));
                byte[] value = new byte[valueBytes];
                records.region(at).get(records.offset(at) + RECORD_HEADER + Keys.BYTES, value);
                crc.reset();
                crc.update(value, 0, valueBytes);
                sum += crc.getValue();
            }
            consume(sum);
            return SOME;
        };
    }

    private WorkerGroup.Worker looks(long seed) {
        SplittableRandom random = new SplittableRandom(seed);
        return () -> {
            long sum = 0;
            for (int i = 0; i < SOME; i++) {
                sum += records.slot(table.slot(random.nextLong(count)));
            }
            consume(sum);
            return SOME;
        };
    }

    /** Prevents dead code elimination of the reads. */
    private static void consume(long sum) {
        if (sum == Long.MIN_VALUE + 1) {
            Signals.say("");
        }
    }

    /** Fixed-length slots, mapped so that no slot crosses a region boundary. */
    private static final class Mapped {
        private final MappedByteBuffer[] regions;
        private final int length;
        private final int slots;

        Mapped(Path file, long count, int length, FileChannel.MapMode mode) throws IOException {
            this.length = length;
            slots = (int) (REGION / length);
            long bytes = (long) slots * length;
            try (FileChannel channel = FileChannel.open(
                    file, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
                long size = count * length;
                if (mode == FileChannel.MapMode.READ_ONLY) {
                    fill(channel, size);
                } else {
                    // Private memory: the file stays a hole.
                    channel.write(ByteBuffer.allocate(1), size - 1);
                }
                regions = new MappedByteBuffer[(int) ((size + bytes - 1) / bytes)];
                for (int i = 0; i < regions.length; i++) {
                    regions[i] = channel.map(mode, i * bytes, Math.min(bytes, size - i * bytes));
                    regions[i].order(ByteOrder.nativeOrder());
                }
            }
        }

        /** Writes in pieces that the page cache stores and maps as a unit; gets were 50% slower with smaller ones. */
        private static void fill(FileChannel channel, long size) throws IOException {
            byte[] random = new byte[2 << 20];
            new SplittableRandom(size).nextBytes(random);
            ByteBuffer piece = ByteBuffer.allocateDirect(random.length).put(random);
            while (channel.position() < size) {
                channel.write(piece.clear().limit((int) Math.min(piece.capacity(), size - channel.position())));
            }
        }

        MappedByteBuffer region(long at) {
            return regions[(int) (at / slots)];
        }

        int offset(long at) {
            return (int) (at % slots) * length;
        }

        long slot(long at) {
            return region(at).getLong(offset(at));
        }
    }
}
