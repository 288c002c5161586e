package io.stave.engine.io;

import static io.stave.engine.io.IncrementalSyncFile.BYTES_PER_SYNC;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class IncrementalSyncFileTest {

    @Test
    void syncsOncePerInterval(@TempDir Path path) throws IOException {
        int piece = BYTES_PER_SYNC / 2;
        List<FileOp> operations = new ArrayList<>();
        try (GateDirectory directory = new GateDirectory(RealDirectory.open(path));
                WritableFile file = new IncrementalSyncFile(directory.create("file"))) {
            directory.rule((operation, name, position, length) -> operations.add(operation));
            for (long i = 0; i < 5; i++) {
                file.write(ByteBuffer.allocate(piece), i * piece);
            }
            assertEquals("[WRITE, WRITE, FORCE, WRITE, WRITE, FORCE, WRITE]", operations.toString());
        }
    }
}
