package io.stave.server.http.exchange;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http.LastHttpContent;
import io.stave.server.admission.MemoryBudget;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests that a chunked body uses memory proportional to its length, however small its chunks are. */
class ChunkCoalescerTest {

    private final EmbeddedChannel channel = new EmbeddedChannel();
    private final MemoryBudget memory = new MemoryBudget(1 << 20);
    private boolean inBody;

    @BeforeEach
    void build() {
        RequestHeadLimiter head = new RequestHeadLimiter(channel, memory.share(), () -> inBody);
        HttpRequestDecoder decoder = new HttpRequestDecoder();
        channel.pipeline().addLast(decoder);
        head.install(decoder, channel.pipeline());
    }

    private void send(String text) {
        channel.writeInbound(Unpooled.copiedBuffer(text, StandardCharsets.US_ASCII));
    }

    private String next() {
        HttpContent content = channel.readInbound();
        String text = content.content().toString(StandardCharsets.US_ASCII);
        content.release();
        return text;
    }

    @Test
    void smallHttpBodyChunksReceivedTogetherAreCoalesced() {
        send("PUT /kv/a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n");
        assertInstanceOf(HttpRequest.class, channel.readInbound());
        inBody = true;
        send("1\r\na\r\n".repeat(3_000));
        assertEquals("a".repeat(3_000), next());
        assertNull(channel.readInbound());
        String wide = "b".repeat(0x2000);
        send("1\r\na\r\n2000\r\n" + wide + "\r\n1\r\nc\r\n0\r\n\r\n");
        assertEquals("a", next());
        assertEquals(wide, next());
        assertEquals("c", next());
        assertInstanceOf(LastHttpContent.class, channel.readInbound());
        assertNull(channel.readInbound());
    }

    @Test
    void noRequestIsExecutedAfterTheConnectionCloses() {
        AtomicInteger requests = new AtomicInteger();
        channel.pipeline().addLast(new ChannelInboundHandlerAdapter() {
            @Override
            public void channelRead(ChannelHandlerContext context, Object message) {
                requests.addAndGet(message instanceof HttpRequest ? 1 : 0);
                context.close();
            }
        });
        send("GET /kv/a HTTP/1.1\r\n\r\n".repeat(100));
        assertEquals(1, requests.get());
    }

    private void sendLines() {
        for (int i = 0; i < 500 && channel.isOpen(); i++) {
            send("a:b\r\n".repeat(10));
        }
    }

    @Test
    void incompleteHeadersAndTrailersCountAgainstTheMemoryBudget() {
        send("GET / HTTP/1.1\r\n\r\nGET / HTTP/1.1\r\n" + "a:b\r\n".repeat(100));
        assertTrue(memory.reserved() > 10_000, "the headers of a pipelined request should be counted");
        send("\r\n");
        assertEquals(0, memory.reserved());
        send("PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n");
        inBody = true;
        sendLines();
        assertFalse(channel.isOpen(), "trailers");
    }
}
