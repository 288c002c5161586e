package io.stave.engine.format.scrub;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.io.WritableFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.time.Instant;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * How far the background scrub has come. Losing it only starts a new pass. Little-endian:
 *
 * <pre>
 *   file header  64   file id 0, no fields
 *   pass         24   started i64, completed i64, last file id u64
 *   cursor       32   file id u64, fingerprint u64, offset u64, digest u64
 *   checksum      4   CRC32C of the pass and the cursor
 * </pre>
 *
 * @param started when the latest pass began, in epoch milliseconds, or {@link #NEVER}
 * @param completed when the last complete pass ended, in epoch milliseconds, or {@link #NEVER}
 * @param lastId the highest file id of the pass. Newer files wait for the next, so that a pass ends
 */
public record ScrubState(long started, long completed, long lastId, Cursor cursor) {

    public static final String NAME = "SCRUB";
    public static final long NEVER = Long.MIN_VALUE;
    public static final ScrubState NONE = new ScrubState(NEVER, NEVER, 0, Cursor.END);
    public static final int LENGTH = FileHeader.LENGTH + 3 * 8 + 4 * 8 + 4;

    private static final String TEMPORARY_NAME = NAME + ".tmp";
    private static final long MAGIC = FileHeader.magic("STAVESCR");
    private static final int VERSION = 1;
    private static final int CHECKSUM_OFFSET = LENGTH - 4;

    /**
     * The next bytes to verify.
     *
     * @param fingerprint identifies the file's content, since a restore may put another file under the same id
     * @param offset in a segment's file or a blob's value; 0 at the start of either
     * @param digest that of a segment's records before the offset
     */
    public record Cursor(long fileId, long fingerprint, long offset, long digest) {
        public static final Cursor START = new Cursor(0, 0, 0, 0);
        public static final Cursor END = new Cursor(Long.MAX_VALUE, 0, 0, 0);
    }

    /** Whether a pass has begun and not ended. */
    public boolean inProgress() {
        return cursor.fileId != Cursor.END.fileId;
    }

    /** Returns the time since the last complete pass, or null if there is none. Zero if the clock has gone back. */
    public @Nullable Duration age(Instant now) {
        return completed == NEVER ? null : since(completed, now);
    }

    /** Returns the time since the latest pass began, or zero if none has or the clock has gone back. */
    public Duration sinceStart(Instant now) {
        return started == NEVER ? Duration.ZERO : since(started, now);
    }

    private static Duration since(long millis, Instant now) {
        return Duration.ofMillis(Math.max(0, now.toEpochMilli() - millis));
    }

    /** Replaces the file. It is not synced: one that a crash has torn is ignored. */
    public void write(StoreDirectory directory, StoreId storeId) throws IOException {
        ByteBuffer header = FileHeader.begin(MAGIC, VERSION, storeId, 0);
        FileHeader.writeChecksum(header);
        ByteBuffer out = ByteBuffer.allocate(LENGTH).order(ByteOrder.LITTLE_ENDIAN);
        out.put(header.clear());
        out.putLong(started).putLong(completed).putLong(lastId);
        out.putLong(cursor.fileId).putLong(cursor.fingerprint);
        out.putLong(cursor.offset).putLong(cursor.digest);
        out.putInt(checksum(out));
        directory.delete(TEMPORARY_NAME);
        try {
            try (WritableFile file = directory.create(TEMPORARY_NAME)) {
                file.write(out.flip(), 0);
            }
            directory.rename(TEMPORARY_NAME, NAME);
        } catch (IOException e) {
            directory.delete(TEMPORARY_NAME);
            throw e;
        }
    }

    /** Returns the state of a store, or {@link #NONE} if the file is unusable for any reason. */
    public static ScrubState read(StoreDirectory directory, StoreId storeId) {
        try (ReadableFile file = directory.open(NAME)) {
            FileHeader.verifyIdentity(FileHeader.read(file, MAGIC, VERSION), NAME, storeId, 0);
            ByteBuffer in = ByteBuffer.allocate(LENGTH).order(ByteOrder.LITTLE_ENDIAN);
            if (file.read(in, 0) < LENGTH || in.getInt(CHECKSUM_OFFSET) != checksum(in)) {
                return NONE;
            }
            in.position(FileHeader.LENGTH);
            return new ScrubState(
                    in.getLong(),
                    in.getLong(),
                    in.getLong(),
                    new Cursor(in.getLong(), in.getLong(), in.getLong(), in.getLong()));
        } catch (IOException | CorruptionException | FormatVersionException e) {
            return NONE;
        }
    }

    private static int checksum(ByteBuffer file) {
        CRC32C crc = new CRC32C();
        crc.update(file.slice(FileHeader.LENGTH, CHECKSUM_OFFSET - FileHeader.LENGTH));
        return (int) crc.getValue();
    }
}
