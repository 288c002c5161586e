package io.stave.server.cluster.group;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.entity.LocalFileMetaOutter.LocalFileMeta;
import com.alipay.sofa.jraft.entity.LocalStorageOutter.LocalSnapshotPbMeta;
import com.alipay.sofa.jraft.entity.LocalStorageOutter.LocalSnapshotPbMeta.File;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.option.SnapshotCopierOptions;
import com.alipay.sofa.jraft.rpc.RaftClientService;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileResponse;
import com.alipay.sofa.jraft.rpc.RpcResponseClosure;
import com.alipay.sofa.jraft.storage.FileService;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotCopier;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotWriter;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.engine.io.PowerCut;
import io.stave.server.cluster.wire.FileTransfer;
import io.stave.server.cluster.wire.FileTransfer.RemoteFile;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class ReplicaSnapshotsTest {

    private static final int LENGTH = 8 << 20;

    @TempDir
    Path root;

    private final List<String> damage = new ArrayList<>();
    private ReplicaSnapshots sender;
    private ReplicaSnapshots receiver;

    /** The bytes sent so far, and how many more will be sent before the peer fails. */
    private final AtomicLong sent = new AtomicLong();

    private final AtomicLong bytesUntilFailure = new AtomicLong(Long.MAX_VALUE);

    @BeforeEach
    void begin() throws IOException {
        sender = open("there");
        sender.setServerAddr(new Endpoint("127.0.0.1", 1));
        receiver = open("here");
        for (int file = 0; file < 3; file++) {
            byte[] content = new byte[LENGTH];
            new Random(file).nextBytes(content);
            Files.write(Files.createDirectories(root.resolve("store")).resolve(file + ".seg"), content);
        }
        takeSnapshot(sender, 10);
    }

    private ReplicaSnapshots open(String name) {
        ReplicaSnapshots snapshots =
                new ReplicaSnapshots(root.resolve(name), bytes -> bytes, new RaftOptions(), Runnable::run, damage::add);
        assertTrue(snapshots.init(null));
        return snapshots;
    }

    /** Takes a snapshot that shares its files with the store. */
    private void takeSnapshot(ReplicaSnapshots snapshots, long index) throws IOException {
        SnapshotWriter writer = snapshots.create();
        ReplicaFiles.link(root.resolve("store"), Path.of(writer.getPath(), "data"));
        ReplicaSnapshots.addFilesWithDigests(writer, "data");
        assertTrue(writer.saveMeta(SnapshotMeta.newBuilder()
                .setLastIncludedIndex(index)
                .setLastIncludedTerm(1)
                .build()));
        writer.close();
    }

    private @Nullable Object respond(Object[] arguments) {
        GetFileRequest request = (GetFileRequest) arguments[1];
        @SuppressWarnings("unchecked")
        RpcResponseClosure<GetFileResponse> closure = (RpcResponseClosure<GetFileResponse>) arguments[3];
        if (FileService.getInstance().handleGetFile(request, null) instanceof GetFileResponse response
                && bytesUntilFailure.addAndGet(-response.getData().size()) >= 0) {
            sent.addAndGet(response.getData().size());
            closure.setResponse(response);
            closure.run(Status.OK());
        } else {
            closure.run(new Status(RaftError.EINTERNAL, "lost"));
        }
        return null; // No caller waits for the future.
    }

    private boolean transfer() throws Exception {
        RaftClientService nodes = (RaftClientService) Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {RaftClientService.class},
                (proxy, method, arguments) -> method.getName().equals("connect") ? true : respond(arguments));
        SnapshotCopierOptions options = new SnapshotCopierOptions();
        options.setRaftClientService(nodes);
        try (SnapshotReader source = sender.open();
                SnapshotCopier copier = receiver.startToCopyFrom(source.generateURIForCopy(), options)) {
            copier.join();
            if (!copier.isOk()) {
                assertNull(copier.getReader());
                return false;
            }
            try (SnapshotReader copy = copier.getReader()) {
                assertEquals(source.load(), copy.load());
                assertEquals(source.listFiles(), copy.listFiles());
                for (String file : source.listFiles()) {
                    assertArrayEquals(
                            Files.readAllBytes(Path.of(source.getPath(), file)),
                            Files.readAllBytes(Path.of(copy.getPath(), file)));
                }
            }
            return true;
        }
    }

    private boolean hasPartialDownload() throws IOException {
        try (var found = Files.list(root.resolve("here"))) {
            return found.anyMatch(path -> path.getFileName().toString().startsWith("arriving"));
        }
    }

    @Test
    void receivedSnapshotIsSyncedBeforeRaftPublishesIt() throws Exception {
        PowerCut disk = new PowerCut();
        Path directory = root.resolve("here");
        receiver =
                new ReplicaSnapshots(disk.at(directory), bytes -> bytes, new RaftOptions(), Runnable::run, damage::add);
        assertTrue(receiver.init(null));
        assertTrue(transfer());
        assertEquals(Set.of(), disk.lost());
        assertEquals(Set.of(directory), disk.unforced(), "JRaft renames the snapshot and fsyncs this directory");
    }

    @Test
    void hardLinkedCopyOfAStoreIsFsynced() throws IOException {
        PowerCut disk = new PowerCut();
        Files.writeString(root.resolve("store/MANIFEST"), "copied, not linked");
        ReplicaFiles.link(disk.at(root.resolve("store")), disk.at(root.resolve("copy/data")));
        assertTrue(Files.exists(root.resolve("copy/data/MANIFEST")));
        assertEquals(Set.of(), disk.unforced());
    }

    @Test
    void snapshotTransferResumesAcrossRestartsAndNewerSnapshots() throws Exception {
        for (int i = 0; i < 4; i++) {
            bytesUntilFailure.set(LENGTH / 2);
            assertFalse(transfer());
            receiver = open("here");
            assertTrue(hasPartialDownload());
        }
        Files.delete(root.resolve("store/2.seg"));
        Files.write(root.resolve("store/3.seg"), new byte[LENGTH]);
        takeSnapshot(sender, 20);
        bytesUntilFailure.set(Long.MAX_VALUE);
        assertTrue(transfer());
        assertTrue(sent.get() < 4.5 * LENGTH, "sent " + sent);
        assertFalse(hasPartialDownload());
    }

    @Test
    void senderDetectsACorruptSnapshotAfterRepeatedFailedTransfers() throws Exception {
        for (int i = 0; i < ReplicaSnapshots.SUSPECT_OPENINGS; i++) {
            sender.open().close();
        }
        assertEquals(List.of(), damage);
        Files.write(root.resolve("store/1.seg"), new byte[8], StandardOpenOption.WRITE);
        for (int i = 0; i < ReplicaSnapshots.SUSPECT_OPENINGS; i++) {
            assertFalse(transfer());
        }
        assertEquals(1, damage.size());
        assertTrue(damage.get(0).contains("1.seg"), damage::toString);
    }

    @Test
    void snapshotTransferSkipsFilesTheReceiverAlreadyHas() throws Exception {
        takeSnapshot(receiver, 5);
        Files.write(root.resolve("store/3.seg"), new byte[LENGTH]);
        takeSnapshot(sender, 20);
        assertTrue(transfer());
        assertTrue(sent.get() < 1.1 * LENGTH, "sent " + sent);
    }

    @Test
    void partialSnapshotDownloadIsDeletedOnceItIsObsolete() throws Exception {
        bytesUntilFailure.set(LENGTH);
        assertFalse(transfer());
        takeSnapshot(receiver, 5);
        receiver = open("here");
        assertTrue(hasPartialDownload(), "the local snapshot is older than the partial one");
        takeSnapshot(receiver, 10);
        receiver = open("here");
        assertFalse(hasPartialDownload());
        assertNotNull(receiver.open());
    }

    /** The sender controls the file names. */
    @Test
    void snapshotCannotWriteOutsideItsDirectory() throws Exception {
        File outside = File.newBuilder()
                .setName("../outside")
                .setMeta(LocalFileMeta.getDefaultInstance())
                .build();
        FileTransfer arrived =
                new FileTransfer(receiver.partialDirectory(20), (request, response) -> {}, bytes -> bytes);
        Files.write(arrived.path(RemoteFile.of(outside)), new byte[1]);
        LocalSnapshotPbMeta table = LocalSnapshotPbMeta.newBuilder()
                .setMeta(SnapshotMeta.newBuilder().setLastIncludedIndex(20).setLastIncludedTerm(1))
                .addFiles(outside)
                .build();
        assertThrows(IOException.class, () -> receiver.add(table, arrived));
        assertFalse(Files.exists(root.resolve("here/outside")));
    }

    @Test
    void childSnapshotInheritsDigestsAndCanBeSentWithoutTheRest() throws Exception {
        Files.write(root.resolve("store/keydir-1.table"), new byte[] {1});
        Files.createFile(root.resolve("store/empty"));
        sender = open("child");
        sender.setServerAddr(new Endpoint("127.0.0.1", 1));
        try (SnapshotWriter writer = sender.create()) {
            ReplicaFiles.link(root.resolve("store"), Path.of(writer.getPath(), "data"));
            ReplicaSnapshots.addFilesUnread(writer, "data", root.resolve("there"));
            assertTrue(writer.saveMeta(SnapshotMeta.newBuilder()
                    .setLastIncludedIndex(11)
                    .setLastIncludedTerm(1)
                    .build()));
        }

        assertTrue(ReplicaSnapshots.hasKnownDigest(root.resolve("child")).test(root.resolve("store/0.seg")));
        assertTrue(transfer());
        try (SnapshotReader snapshot = sender.open()) {
            assertTrue(ReplicaSnapshots.lacksDigests(snapshot));
            assertTrue(Files.isSameFile(
                    root.resolve("store/keydir-1.table"), Path.of(snapshot.getPath(), "data/keydir-1.table")));
        }
    }
}
