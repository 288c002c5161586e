package io.stave.server.cluster.wire;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.rpc.RpcRequests.ErrorResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileResponse;
import com.alipay.sofa.jraft.rpc.RpcResponseClosure;
import com.alipay.sofa.jraft.storage.FileService;
import com.alipay.sofa.jraft.storage.io.LocalDirReader;
import com.google.protobuf.Message;
import io.stave.engine.io.PowerCut;
import io.stave.server.cluster.machine.FileDigest;
import io.stave.server.cluster.wire.FileTransfer.RemoteFile;
import io.stave.server.cluster.wire.FileTransfer.SourceException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CancellationException;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class FileTransferTest {

    private static final int CHUNK = (int) TransferThrottle.CHUNK_BYTES;

    @TempDir
    Path root;

    private Path source;
    private Path target;
    private final List<RemoteFile> wanted = new ArrayList<>();

    /** The bytes that the peer has sent, and the count after which it fails. */
    private long sent;

    private long failAfter = Long.MAX_VALUE;

    @BeforeEach
    void fill() throws IOException {
        source = Files.createDirectories(root.resolve("there/data"));
        target = Files.createDirectories(root.resolve("here"));
        int[] lengths = {0, 1, CHUNK - 1, CHUNK, 2 * CHUNK, 40 * CHUNK + 7};
        for (int i = 0; i < lengths.length; i++) {
            byte[] content = new byte[lengths[i]];
            new Random(i).nextBytes(content);
            add(i + ".seg", content);
        }
    }

    private void add(String name, byte[] content) throws IOException {
        Path file = Files.write(source.resolve(name), content);
        wanted.add(new RemoteFile("data/" + name, Optional.of(FileDigest.of(file))));
    }

    /** A transfer from JRaft's own file service, which released nodes also run. */
    private FileTransfer transfer() {
        long reader = FileService.getInstance()
                .addReader(new LocalDirReader(source.getParent().toString()));
        return new FileTransfer(
                target, (request, response) -> respond(request.setReaderId(reader), response), bytes -> bytes);
    }

    private void respond(GetFileRequest.Builder request, RpcResponseClosure<GetFileResponse> closure) {
        Message response = FileService.getInstance().handleGetFile(request.build(), null);
        if (response instanceof ErrorResponse error) {
            closure.run(new Status(error.getErrorCode(), error.getErrorMsg()));
        } else if (sent >= failAfter) {
            closure.run(new Status(RaftError.EINTERNAL, "lost"));
        } else {
            GetFileResponse data = (GetFileResponse) response;
            sent += data.getData().size();
            closure.setResponse(data);
            closure.run(Status.OK());
        }
    }

    private void transferAndVerify() throws Exception {
        FileTransfer transfer = transfer();
        transfer.keepOnly(wanted);
        transfer.download(wanted);
        for (RemoteFile file : wanted) {
            assertArrayEquals(
                    Files.readAllBytes(source.resolveSibling(file.name())), Files.readAllBytes(transfer.path(file)));
        }
    }

    private long totalBytes() throws IOException {
        long bytes = 0;
        for (RemoteFile file : wanted) {
            bytes += Files.size(source.resolveSibling(file.name()));
        }
        return bytes;
    }

    @Test
    void transferredFilesSurvivePowerLoss() throws Exception {
        PowerCut disk = new PowerCut();
        target = disk.at(target);
        transferAndVerify();
        assertEquals(Set.of(), disk.lost());
        assertEquals(Set.of(), disk.unforced());

        Path file = transfer().path(wanted.get(0));
        Files.move(file, file); // as if the process had died between a rename and its fsync
        transferAndVerify();
        assertEquals(Set.of(), disk.unforced());
    }

    @Test
    void transferResumesEvenIfFilesWereRenamed() throws Exception {
        while (sent < totalBytes() / 2) {
            failAfter = sent + 5 * CHUNK;
            assertThrows(SourceException.class, this::transferAndVerify);
        }
        for (int i = 0; i < wanted.size(); i++) {
            RemoteFile file = wanted.get(i);
            RemoteFile next = new RemoteFile("data/next" + i, file.digest());
            Files.move(source.resolveSibling(file.name()), source.resolveSibling(next.name()));
            wanted.set(i, next);
        }
        failAfter = Long.MAX_VALUE;
        transferAndVerify();
        assertTrue(sent < totalBytes() * 2, "sent " + sent + " of " + totalBytes());
    }

    /** A store truncates preallocated zeros when it is opened. */
    @Test
    void transferSucceedsIfTheSourcesTrailingZerosAreTruncated() throws Exception {
        byte[] content = new byte[3 * CHUNK + 9];
        new Random(7).nextBytes(content);
        Path file = Files.write(source.resolve("7.seg"), content);
        try (FileChannel ahead = FileChannel.open(file, StandardOpenOption.WRITE)) {
            int unused = ahead.write(ByteBuffer.allocate(1), 9 * CHUNK);
            RemoteFile described = new RemoteFile("data/7.seg", Optional.of(FileDigest.of(file)));
            wanted.clear();
            wanted.add(described);
            transfer().download(wanted);
            Files.delete(transfer().path(described));
            var unusedToo = ahead.truncate(content.length);
        }
        FileTransfer transfer = transfer();
        transfer.download(wanted);
        assertTrue(sent < 7 * CHUNK, "the zeros are not sent");
        byte[] received = Files.readAllBytes(transfer.path(wanted.get(0)));
        assertArrayEquals(content, Arrays.copyOf(received, content.length));
        assertArrayEquals(new byte[6 * CHUNK - 8], Arrays.copyOfRange(received, content.length, received.length));
    }

    @Test
    void resumedTransferRefetchesDataCorruptedOnDisk() throws Exception {
        failAfter = 30L * CHUNK;
        assertThrows(SourceException.class, this::transferAndVerify);
        failAfter = Long.MAX_VALUE;
        try (var files = Files.list(target)) {
            for (Path file : files.toList()) {
                if (Files.size(file) > 0) {
                    Files.write(file, new byte[1], StandardOpenOption.WRITE);
                }
            }
        }
        transferAndVerify();
    }

    @Test
    void filesWithoutADigestAreTransferredInFull() throws Exception {
        wanted.replaceAll(file -> new RemoteFile(file.name(), Optional.empty()));
        transferAndVerify();
        long once = sent;
        assertEquals(totalBytes(), once);
        transferAndVerify();
        assertEquals(2 * once, sent);
    }

    @Test
    void filesThatDoNotMatchTheirDigestAreRejected() throws Exception {
        Files.write(source.resolve("5.seg"), new byte[1], StandardOpenOption.WRITE);
        assertThrows(SourceException.class, this::transferAndVerify);
        try (FileChannel file = FileChannel.open(source.resolve("5.seg"), StandardOpenOption.WRITE)) {
            var unused = file.truncate(CHUNK);
        }
        assertThrows(SourceException.class, this::transferAndVerify);
    }

    @Test
    void transferDeletesLocalFilesThatAreNoLongerNeeded() throws Exception {
        transferAndVerify();
        wanted.clear();
        transferAndVerify();
        try (var files = Files.list(target)) {
            assertEquals(0, files.count());
        }
    }

    @Test
    void cancelStopsTheTransfer() {
        FileTransfer transfer = new FileTransfer(target, (request, response) -> {}, bytes -> bytes);
        var canceller = new Thread(transfer::cancel);
        canceller.start();
        assertThrows(CancellationException.class, () -> transfer.download(wanted));
    }
}
