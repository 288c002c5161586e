package io.stave.server.admission;

import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.ServerChannel;
import io.netty.channel.ServerChannelRecvByteBufAllocator;
import io.netty.channel.socket.DatagramChannel;
import io.netty.channel.socket.InternetProtocolFamily;
import io.vertx.core.transport.Transport;
import java.net.InetSocketAddress;
import org.jspecify.annotations.Nullable;

/**
 * Netty's NIO transport with admission control. A rejected connection is closed on the acceptor thread before the next
 * one is accepted, so that they cannot pile up and exhaust the file descriptors.
 */
public final class AdmissionTransport implements Transport, io.vertx.core.spi.transport.Transport {

    private static final io.vertx.core.spi.transport.Transport DELEGATE = Transport.NIO.implementation();

    private final ConnectionLimiter connections;
    private final boolean detects;
    private volatile int httpPort;

    /**
     * Creates the transport.
     *
     * @param detects whether to detect the HTTP version from the first bytes; with TLS it is negotiated instead
     */
    public AdmissionTransport(ConnectionLimiter connections, boolean detects) {
        this.connections = connections;
        this.detects = detects;
    }

    /** Sets the HTTP port. The other port serves the Redis protocol. */
    public void httpAt(int port) {
        httpPort = port;
    }

    @Override
    public ChannelFactory<? extends ServerChannel> serverChannelFactory(boolean domainSocket) {
        ChannelFactory<? extends ServerChannel> usual = DELEGATE.serverChannelFactory(domainSocket);
        return () -> {
            ServerChannel server = usual.newChannel();
            // By default Netty accepts several connections before it passes on the first.
            server.config().setRecvByteBufAllocator(new ServerChannelRecvByteBufAllocator().maxMessagesPerRead(1));
            server.pipeline().addLast(new ChannelInboundHandlerAdapter() {
                @Override
                public void channelRead(ChannelHandlerContext context, Object accepted) {
                    InetSocketAddress here =
                            (InetSocketAddress) context.channel().localAddress();
                    boolean isHttp = here.getPort() == httpPort;
                    accept((Channel) accepted, isHttp, context);
                    connections.pauseIfFull(context.channel(), isHttp);
                }
            });
            return server;
        };
    }

    private void accept(Channel channel, boolean isHttp, ChannelHandlerContext context) {
        if (!connections.accept(channel, isHttp)) {
            channel.unsafe().closeForcibly();
            return;
        }
        if (isHttp) {
            channel.config().setRecvByteBufAllocator(new BoundedReadAllocator());
        }
        if (isHttp && detects) {
            channel.pipeline().addLast(new Http2Detector());
        }
        context.fireChannelRead(channel);
    }

    @Override
    public String name() {
        return Transport.NIO.name();
    }

    @Override
    public boolean available() {
        return true;
    }

    @Override
    public @Nullable Throwable unavailabilityCause() {
        return null;
    }

    @Override
    public io.vertx.core.spi.transport.Transport implementation() {
        return this;
    }

    @Override
    public IoHandlerFactory ioHandlerFactory() {
        return DELEGATE.ioHandlerFactory();
    }

    @Override
    @SuppressWarnings("deprecation") // Vert.x's interface requires this type
    public DatagramChannel datagramChannel(InternetProtocolFamily family) {
        return DELEGATE.datagramChannel(family);
    }

    @Override
    public ChannelFactory<? extends DatagramChannel> datagramChannelFactory() {
        return DELEGATE.datagramChannelFactory();
    }

    @Override
    public ChannelFactory<? extends Channel> channelFactory(boolean domainSocket) {
        return DELEGATE.channelFactory(domainSocket);
    }
}
