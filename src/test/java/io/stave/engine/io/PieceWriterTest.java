package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class PieceWriterTest {

    private static final int START = 64;
    private static final long PIECE = PageCache.PIECE;

    @Test
    void appendsOfAnyLengthBecomeWritesThatEndOnPieceBoundaries() throws IOException {
        SimulatedDirectory files = new SimulatedDirectory();
        GateDirectory directory = new GateDirectory(files);
        List<Long> ends = new ArrayList<>();
        directory.rule((operation, name, position, length) -> {
            if (operation == FileOp.WRITE) {
                ends.add(position + length);
            }
        });
        byte[] expected = new byte[3 * PageCache.PIECE + 5];
        new Random(1).nextBytes(expected);
        Arrays.fill(expected, 0, START, (byte) 0);

        try (WritableFile file = directory.create("file")) {
            PieceWriter writer = new PieceWriter(file, START);
            int at = START;
            for (int length : new int[] {0, 1, 4000, 2 * PageCache.PIECE}) {
                writer.append(ByteBuffer.wrap(expected, at, length));
                at += length;
            }
            writer.append(ByteBuffer.wrap(expected, at, expected.length - at));
            writer.flush();
            writer.flush();
        }

        assertArrayEquals(expected, files.content("file"));
        assertEquals(List.of(PIECE, 2 * PIECE, 3 * PIECE, 3 * PIECE + 5), ends);
    }
}
