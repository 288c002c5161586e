package io.stave.engine.io;

import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.function.Consumer;

/** Copies a whole file. */
public final class FileCopy {

    private FileCopy() {}

    /**
     * Creates and fsyncs the copy, but not its name.
     *
     * @param pieces sees the bytes in order, and may consume them
     */
    public static void write(ReadableFile from, StoreDirectory directory, String name, Consumer<ByteBuffer> pieces)
            throws IOException {
        ByteBuffer piece = TransferBuffers.SHARED.acquire();
        try (WritableFile to = new IncrementalSyncFile(directory.create(name))) {
            long length = from.length();
            for (long at = 0; at < length; at += piece.limit()) {
                from.read(piece.clear().limit((int) Math.min(piece.capacity(), length - at)), at);
                if (piece.hasRemaining()) {
                    throw new EOFException(from.name() + " became shorter while it was read");
                }
                pieces.accept(piece.flip());
                to.write(piece.rewind(), at);
            }
            to.force();
        } finally {
            TransferBuffers.SHARED.release(piece);
        }
    }
}
