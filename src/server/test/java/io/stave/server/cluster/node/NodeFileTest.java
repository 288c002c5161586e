package io.stave.server.cluster.node;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.BytesValue;
import com.google.protobuf.Struct;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.stave.server.cluster.node.NodeFile.State;
import io.stave.server.cluster.wire.RpcFrame;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Pins the formats that this release stores and sends, which every later release must read. A change needs a new format
 * version.
 */
class NodeFileTest {

    @TempDir
    private Path directory;

    @Test
    void nodeFileVersion1IsReadable() throws IOException {
        assertNull(NodeFile.read(directory), "the file does not exist yet");
        Files.writeString(directory.resolve("node"), """
                form = 1
                name = 10.0.0.2:7380:17
                members = 10.0.0.1:7380:5,10.0.0.2:7380:17
                replaces = 10.0.0.3:7380:9
                state = JOINING
                """);
        NodeFile file = NodeFile.read(directory);
        PeerId self = new PeerId("10.0.0.2", 7380, 17);
        PeerId other = new PeerId("10.0.0.1", 7380, 5);
        assertEquals(new NodeFile(self, List.of(other, self), "10.0.0.3:7380:9", State.JOINING), file);
        file.with(List.of(self), State.MEMBER).write(directory);
        assertEquals(new NodeFile(self, List.of(self), "", State.MEMBER), NodeFile.read(directory));
        Files.writeString(directory.resolve("node"), "form = 2\nname = 10.0.0.2:7380:17\n");
        assertThrows(IOException.class, () -> NodeFile.read(directory), "written by a newer release");
        Files.writeString(directory.resolve("node"), "form = 1\nname = 10.0.0.2:7380:17\nstate = LATER\n");
        assertThrows(IOException.class, () -> NodeFile.read(directory), "state from a newer release");
    }

    private static void assertEncoding(String hex, RpcFrame frame, boolean routed) throws IOException {
        ByteBuf written = frame.encode(UnpooledByteBufAllocator.DEFAULT, routed);
        assertEquals(hex, ByteBufUtil.hexDump(written));
        assertEquals(frame, RpcFrame.decode(written.skipBytes(RpcFrame.LENGTH_BYTES), routed));
    }

    /** Length, response flag, request id, type, message. Type ids must never change. */
    @Test
    void rpcFrameVersion1KeepsItsWireFormat() throws IOException {
        BytesValue transaction = BytesValue.getDefaultInstance();
        assertEncoding("00000006" + "01" + "00000007" + "00", new RpcFrame(true, 7, 0, "", transaction), false);
        Struct control = Struct.getDefaultInstance();
        assertEncoding("00000006" + "00" + "00000007" + "0f", new RpcFrame(false, 7, 0, "", control), false);
    }

    /** Used between nodes that support it. Adds the time and a length-prefixed address before the message. */
    @Test
    void rpcFrameVersion2KeepsItsWireFormat() throws IOException {
        assertEncoding(
                "00000013" + "00" + "00000007" + "0f" + "0000000000000009" + "0003" + "613a31",
                new RpcFrame(false, 7, 9, "a:1", Struct.getDefaultInstance()),
                true);
    }
}
