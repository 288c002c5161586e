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
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FileTransferTest {

    private static final int PIECE = (int) TransferThrottle.CHUNK_BYTES;

    @TempDir
    Path root;

    private Path there;
    private Path here;
    private final List<RemoteFile> wanted = new ArrayList<>();

    /** The bytes that the peer has sent, and the count after which it fails. */
    private long sent;

    private long lostAfter = Long.MAX_VALUE;

    @BeforeEach
    void fill() throws IOException {
        there = Files.createDirectories(root.resolve("there/data"));
        here = Files.createDirectories(root.resolve("here"));
        int[] lengths = {0, 1, PIECE - 1, PIECE, 2 * PIECE, 40 * PIECE + 7};
        for (int i = 0; i < lengths.length; i++) {
            byte[] content = new byte[lengths[i]];
            new Random(i).nextBytes(content);
            add(i + ".seg", content);
        }
    }

    private void add(String name, byte[] content) throws IOException {
        Path file = Files.write(there.resolve(name), content);
        wanted.add(new RemoteFile("data/" + name, Optional.of(FileDigest.of(file))));
    }

    /** A transfer from JRaft's own file service, which released nodes also run. */
    private FileTransfer transfer() {
        long reader = FileService.getInstance()
                .addReader(new LocalDirReader(there.getParent().toString()));
        return new FileTransfer(here, (request, answer) -> answer(request.setReaderId(reader), answer), bytes -> bytes);
    }

    private void answer(GetFileRequest.Builder request, RpcResponseClosure<GetFileResponse> closure) {
        Message answer = FileService.getInstance().handleGetFile(request.build(), null);
        if (answer instanceof ErrorResponse error) {
            closure.run(new Status(error.getErrorCode(), error.getErrorMsg()));
        } else if (sent >= lostAfter) {
            closure.run(new Status(RaftError.EINTERNAL, "lost"));
        } else {
            GetFileResponse data = (GetFileResponse) answer;
            sent += data.getData().size();
            closure.setResponse(data);
            closure.run(Status.OK());
        }
    }

    private void bring() throws Exception {
        FileTransfer transfer = transfer();
        transfer.keepOnly(wanted);
        transfer.download(wanted);
        for (RemoteFile file : wanted) {
            assertArrayEquals(
                    Files.readAllBytes(there.resolveSibling(file.name())), Files.readAllBytes(transfer.path(file)));
        }
    }

    private long all() throws IOException {
        long bytes = 0;
        for (RemoteFile file : wanted) {
            bytes += Files.size(there.resolveSibling(file.name()));
        }
        return bytes;
    }

    @Test
    void transferredFilesSurviveAPowerCut() throws Exception {
        PowerCut disk = new PowerCut();
        here = disk.at(here);
        bring();
        assertEquals(Set.of(), disk.lost());
        assertEquals(Set.of(), disk.unforced());

        Path file = transfer().path(wanted.get(0));
        Files.move(file, file); // as if the process had died between a rename and its fsync
        bring();
        assertEquals(Set.of(), disk.unforced());
    }

    @Test
    void transferResumesEvenIfFilesWereRenamed() throws Exception {
        while (sent < all() / 2) {
            lostAfter = sent + 5 * PIECE;
            assertThrows(SourceException.class, this::bring);
        }
        for (int i = 0; i < wanted.size(); i++) {
            RemoteFile file = wanted.get(i);
            RemoteFile next = new RemoteFile("data/next" + i, file.digest());
            Files.move(there.resolveSibling(file.name()), there.resolveSibling(next.name()));
            wanted.set(i, next);
        }
        lostAfter = Long.MAX_VALUE;
        bring();
        assertTrue(sent < all() * 2, "sent " + sent + " of " + all());
    }

    /** A store truncates them when it is opened. */
    @Test
    void trailingZerosMayBeTruncatedDuringTransfer() throws Exception {
        byte[] content = new byte[3 * PIECE + 9];
        new Random(7).nextBytes(content);
        Path file = Files.write(there.resolve("7.seg"), content);
        try (FileChannel ahead = FileChannel.open(file, StandardOpenOption.WRITE)) {
            int unused = ahead.write(ByteBuffer.allocate(1), 9 * PIECE);
            RemoteFile described = new RemoteFile("data/7.seg", Optional.of(FileDigest.of(file)));
            wanted.clear();
            wanted.add(described);
            transfer().download(wanted);
            Files.delete(transfer().path(described));
            var unusedToo = ahead.truncate(content.length);
        }
        FileTransfer transfer = transfer();
        transfer.download(wanted);
        assertTrue(sent < 7 * PIECE, "the zeros are not sent");
        byte[] brought = Files.readAllBytes(transfer.path(wanted.get(0)));
        assertArrayEquals(content, Arrays.copyOf(brought, content.length));
        assertArrayEquals(new byte[6 * PIECE - 8], Arrays.copyOfRange(brought, content.length, brought.length));
    }

    @Test
    void dataLostFromDiskIsTransferredAgain() throws Exception {
        lostAfter = 30L * PIECE;
        assertThrows(SourceException.class, this::bring);
        lostAfter = Long.MAX_VALUE;
        try (var files = Files.list(here)) {
            for (Path file : files.toList()) {
                if (Files.size(file) > 0) {
                    Files.write(file, new byte[1], StandardOpenOption.WRITE);
                }
            }
        }
        bring();
    }

    @Test
    void filesWithoutADigestAreTransferredInFull() throws Exception {
        wanted.replaceAll(file -> new RemoteFile(file.name(), Optional.empty()));
        bring();
        long once = sent;
        assertEquals(all(), once);
        bring();
        assertEquals(2 * once, sent);
    }

    @Test
    void filesThatDoNotMatchTheirDigestAreRejected() throws Exception {
        Files.write(there.resolve("5.seg"), new byte[1], StandardOpenOption.WRITE);
        assertThrows(SourceException.class, this::bring);
        try (FileChannel file = FileChannel.open(there.resolve("5.seg"), StandardOpenOption.WRITE)) {
            var unused = file.truncate(PIECE);
        }
        assertThrows(SourceException.class, this::bring);
    }

    @Test
    void unneededFilesAreDeleted() throws Exception {
        bring();
        wanted.clear();
        bring();
        try (var files = Files.list(here)) {
            assertEquals(0, files.count());
        }
    }

    @Test
    void cancelStopsTheTransfer() {
        FileTransfer transfer = new FileTransfer(here, (request, answer) -> {}, bytes -> bytes);
        var canceller = new Thread(transfer::cancel);
        canceller.start();
        assertThrows(CancellationException.class, () -> transfer.download(wanted));
    }
}
