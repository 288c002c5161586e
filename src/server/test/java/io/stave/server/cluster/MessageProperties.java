package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.ByteString;
import com.google.protobuf.ListValue;
import com.google.protobuf.Struct;
import com.google.protobuf.Value;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.stave.server.cluster.members.Invitation;
import io.stave.server.cluster.wire.CertificateAuthority;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.cluster.wire.RpcFrame;
import java.io.IOException;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

/** Property tests: input from peers or pasted by users is either parsed or rejected with the expected exception. */
class MessageProperties {

    private static final CertificateAuthority AUTHORITY = CertificateAuthority.create();
    private static final Instant NOW = Instant.ofEpochSecond(1_800_000_000);
    private static final Invitation INVITATION =
            Invitation.of(AUTHORITY, PeerId.parsePeer("127.0.0.1:7380:5"), "127.0.0.1:7381:6", NOW);

    private static void read(byte[] frame) {
        for (boolean routed : new boolean[] {false, true}) {
            ByteBuf bytes = Unpooled.wrappedBuffer(frame);
            try {
                RpcFrame unused = RpcFrame.decode(bytes, routed);
            } catch (IOException e) {
                // This exception closes the connection.
            }
        }
    }

    @Property
    void randomBytesDecodeAsAnRpcFrameOrThrowIoException(@ForAll @Size(max = 200) byte[] bytes) {
        read(bytes);
    }

    @Property
    void corruptedRpcFrameDecodesOrThrowsIoException(
            @ForAll long seed, @ForAll @IntRange(min = 1, max = 4) int changes) {
        Struct encoded = Fields.of("name", "127.0.0.1:7380:5", "epoch", 7, "members", List.of("a", "b"));
        ByteBuf whole = new RpcFrame(false, 1, 0, "", encoded).encode(Unpooled.EMPTY_BUFFER.alloc(), false);
        byte[] bytes = new byte[whole.readableBytes() - RpcFrame.LENGTH_BYTES];
        whole.skipBytes(RpcFrame.LENGTH_BYTES).readBytes(bytes);
        whole.release();
        Random random = new Random(seed);
        for (int i = 0; i < changes; i++) {
            bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
        }
        read(bytes);
    }

    /** It must not overflow the stack. */
    @Test
    void deeplyNestedRpcMessageIsRejected() {
        ByteString nested = ByteString.EMPTY;
        for (int depth = 0; depth < 3_000; depth++) {
            nested = field(Value.LIST_VALUE_FIELD_NUMBER, field(ListValue.VALUES_FIELD_NUMBER, nested));
        }
        ByteString entry = field(1, ByteString.copyFromUtf8("a")).concat(field(2, nested));
        ByteString message = ByteString.copyFrom(new byte[] {0, 0, 0, 0, 1, 15}).concat(field(1, entry));
        assertThrows(IOException.class, () -> RpcFrame.decode(Unpooled.wrappedBuffer(message.toByteArray()), false));
    }

    private static ByteString field(int number, ByteString content) {
        ByteString.Output out = ByteString.newOutput();
        out.write(number << 3 | 2);
        int left = content.size();
        while (left > 127) {
            out.write(left & 127 | 128);
            left >>>= 7;
        }
        out.write(left);
        return out.toByteString().concat(content);
    }

    @Property
    void invitationSecretWithAFlippedBitIsRejected(@ForAll long seed) {
        assertEquals("127.0.0.1:7381:6", Invitation.check(INVITATION.secret(), AUTHORITY, NOW));
        assertArrayEquals(
                INVITATION.secret(), Invitation.parse(INVITATION.toString()).secret());
        byte[] changed = INVITATION.secret().clone();
        Random random = new Random(seed);
        changed[random.nextInt(changed.length)] ^= (byte) (1 << random.nextInt(8));
        assertThrows(IllegalArgumentException.class, () -> Invitation.check(changed, AUTHORITY, NOW));
    }

    @Property
    void malformedInvitationIsRejectedWithAHelpfulError(@ForAll String text, @ForAll @Size(max = 60) byte[] secret) {
        for (String word : new String[] {text, "127.0.0.1:7380/" + text, "127.0.0.1:7380/" + base64(secret)}) {
            try {
                Invitation unused = Invitation.parse(word);
            } catch (IllegalArgumentException e) {
                assertTrue(e.getMessage().contains("stave cluster add"), e.getMessage());
            }
        }
        assertThrows(IllegalArgumentException.class, () -> Invitation.check(secret, AUTHORITY, NOW));
    }

    private static String base64(byte[] secret) {
        return Base64.getUrlEncoder().withoutPadding().encodeToString(secret);
    }
}
