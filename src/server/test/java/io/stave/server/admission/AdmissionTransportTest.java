package io.stave.server.admission;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests how accepted connections are read. */
@Tag("long")
class AdmissionTransportTest {

    private static final int LENGTH = 1 << 20;

    /** Records the maximum number of bytes read before the event loop moves on to other connections. */
    private static final class Reader extends ChannelInboundHandlerAdapter {
        private final CompletableFuture<Integer> maxRead = new CompletableFuture<>();
        private int bytesThisRound;
        private int maxBytesPerRound;
        private int all;

        @Override
        public void channelRead(ChannelHandlerContext context, Object message) {
            ByteBuf bytes = (ByteBuf) message;
            bytesThisRound += bytes.readableBytes();
            all += bytes.readableBytes();
            bytes.release();
        }

        @Override
        public void channelReadComplete(ChannelHandlerContext context) {
            maxBytesPerRound = Math.max(maxBytesPerRound, bytesThisRound);
            bytesThisRound = 0;
            if (all == LENGTH) {
                maxRead.complete(maxBytesPerRound);
            }
        }
    }

    /** The limit must apply from the first burst, because Netty keeps a connection's initial read strategy. */
    @Test
    void largeBurstFromAClientIsReadInSmallIncrements() throws Exception {
        ConnectionLimiter connections = new ConnectionLimiter(10, List.of(), new SimpleMeterRegistry());
        AdmissionTransport transport = new AdmissionTransport(connections, false);
        EventLoopGroup loops = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
        Reader reader = new Reader();
        try {
            Channel server = new ServerBootstrap()
                    .group(loops)
                    .channelFactory(transport.serverChannelFactory(false))
                    .childHandler(reader)
                    .bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                    .sync()
                    .channel();
            int port = ((InetSocketAddress) server.localAddress()).getPort();
            transport.httpAt(port);
            try (Socket client = new Socket(InetAddress.getLoopbackAddress(), port)) {
                client.getOutputStream().write(new byte[LENGTH]);
                int maxRead = reader.maxRead.get();
                assertTrue(maxRead <= 2 << 10, "read " + maxRead + " bytes at a time");
                assertEquals(LENGTH, reader.all);
            }
        } finally {
            loops.shutdownGracefully().sync();
        }
    }
}
