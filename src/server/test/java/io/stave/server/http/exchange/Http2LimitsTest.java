package io.stave.server.http.exchange;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.netty.handler.codec.http2.Http2ConnectionHandlerBuilder;
import io.netty.handler.codec.http2.Http2FrameAdapter;
import io.netty.handler.codec.http2.Http2Stream;
import io.stave.server.admission.MemoryBudget;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the limits on the memory that one HTTP/2 connection can hold apart from its requests. */
class Http2LimitsTest {

    /** A {@code POST /} request with the scheme http, encoded from HPACK's static table. */
    private static final byte[] HEAD = {(byte) 0x83, (byte) 0x86, (byte) 0x84};

    private final MemoryBudget memory = new MemoryBudget(1 << 20);
    private final EmbeddedChannel channel = new EmbeddedChannel();
    private Http2ConnectionHandler handler;
    private Http2Limits limits;

    /** Whether requests consume their bodies. */
    private boolean taking;

    @BeforeEach
    void build() {
        handler = new Http2ConnectionHandlerBuilder()
                .server(true)
                .frameListener(new Http2FrameAdapter() {
                    @Override
                    public int onDataRead(
                            ChannelHandlerContext context, int stream, ByteBuf data, int padding, boolean isLast) {
                        return taking ? data.readableBytes() + padding : padding;
                    }
                })
                .build();
        channel.pipeline().addLast(handler);
        limits = Http2Limits.watch(channel.pipeline().context(handler), handler, memory.share());
        channel.writeInbound(Http2CodecUtil.connectionPrefaceBuf().retainedDuplicate());
        send(4, 0, 0, new byte[0]);
        send(1, 4, 1, HEAD);
        send(1, 4, 3, HEAD);
    }

    private void send(int type, int flags, int stream, byte[] payload) {
        channel.writeInbound(Unpooled.buffer()
                .writeMedium(payload.length)
                .writeByte(type)
                .writeByte(flags)
                .writeInt(stream)
                .writeBytes(payload));
        channel.releaseOutbound();
    }

    private int sendByteByByte(int stream, int maxFrames) {
        int count = 0;
        while (count < maxFrames && handler.connection().stream(stream) != null) {
            send(0, 0, stream, "a".getBytes(StandardCharsets.US_ASCII));
            count++;
        }
        return count;
    }

    /** A frame with a one-byte payload uses more than 100 bytes of memory. */
    @Test
    void http2StreamWithTinyFramesIsAbortedWhenMemoryRunsOut() {
        int count = sendByteByByte(1, 60_000);
        assertTrue(count < 10_000, "took " + count);
        assertTrue(channel.isOpen());
        Http2Stream other = handler.connection().stream(3);
        assertNotNull(other, "other streams should stay open");
        assertTrue(limits.count());
        assertEquals(0, memory.reserved(), "the memory should be released");
    }

    @Test
    void consumedHttp2FramesReleaseTheirMemory() {
        taking = true;
        assertEquals(60_000, sendByteByByte(1, 60_000));
        assertEquals(0, memory.reserved());
    }

    @Test
    void largeHttp2FramesSwitchTheConnectionToLargeReads() {
        assertFalse(limits.areLong());
        send(0, 0, 1, new byte[10_000]);
        assertTrue(limits.areLong());
        send(0, 0, 1, new byte[10]);
        assertFalse(limits.areLong());
    }

    @Test
    void readingPausesWhileTheClientDoesNotReadResponses() {
        channel.unsafe().outboundBuffer().setUserDefinedWritability(1, false);
        channel.runPendingTasks();
        assertFalse(channel.config().isAutoRead());
        channel.unsafe().outboundBuffer().setUserDefinedWritability(1, true);
        channel.runPendingTasks();
        assertTrue(channel.config().isAutoRead());
    }
}
