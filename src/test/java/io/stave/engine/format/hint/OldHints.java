package io.stave.engine.format.hint;

import io.stave.engine.io.ChecksumMask;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;

/** Writes hints in the unsorted format of earlier releases. */
public final class OldHints {

    private OldHints() {}

    /** Rewrites a hint in version 1 format: one block per entry, in segment order. */
    public static void replace(SimulatedDirectory directory, String name) throws IOException, BadHintException {
        HintHeader header = HintHeader.read(directory, name);
        StoreId store = header.storeId();
        long segment = header.segmentId();
        ByteBuffer old =
                ByteBuffer.allocate(2 * directory.content(name).length + 1000).order(ByteOrder.LITTLE_ENDIAN);
        old.put(HintFormat.header(
                1, store, segment, header.segmentLength(), header.segmentDigest(), (int) header.entries(), (int)
                        header.filterBytes()));
        try (HintReader hint = HintReader.openStandalone(directory, name)) {
            HintWalk walk = hint.walk(0);
            for (HintCursor entry = walk.next(); entry != null; entry = walk.next()) {
                int length = HintFormat.entryLength(entry.flags(), entry.keyLength());
                int at = old.position();
                HintFormat.putBlockHeader(old, at, length, 1);
                old.put(at + HintFormat.BLOCK_HEADER_LENGTH, entry.buffer(), entry.position(), length);
                seal(old, HintFormat.BLOCK_HEADER_LENGTH + length, HintFormat.blockSeed(store, segment));
            }
            ByteBuffer words = hint.filter().words();
            old.put(old.position(), words, 0, words.limit());
            seal(old, words.limit(), HintFormat.filterSeed(store, segment));
        }
        directory.damage(name, Arrays.copyOf(old.array(), old.position()));
    }

    private static void seal(ByteBuffer file, int length, long seed) {
        int at = file.position();
        file.putInt(at + length, HintFormat.checksum(file, at, length) ^ ChecksumMask.at(seed, at));
        file.position(at + length + HintFormat.CHECKSUM_LENGTH);
    }
}
