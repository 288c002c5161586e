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
import io.stave.server.util.ShortReads;
import io.vertx.core.transport.Transport;
import java.net.InetSocketAddress;
import org.jspecify.annotations.Nullable;

/**
 * Netty's usual transport, which asks of each connection whether it is to be taken. If not, it is closed on the thread
 * that accepts, before the next one: others would first pile up and take all file handles.
 */
public final class GuardedTransport implements Transport, io.vertx.core.spi.transport.Transport {

    private static final io.vertx.core.spi.transport.Transport USUAL = Transport.NIO.implementation();

    private final Connections connections;
    private final boolean detects;
    private volatile int httpPort;

    /**
     * Creates it.
     *
     * @param detects whether only the first bytes tell which HTTP it is; with TLS the two sides agree on it before
     */
    public GuardedTransport(Connections connections, boolean detects) {
        this.connections = connections;
        this.detects = detects;
    }

    /** Says at which port HTTP is spoken; at the other it is the Redis protocol. */
    public void httpAt(int port) {
        httpPort = port;
    }

    @Override
    public ChannelFactory<? extends ServerChannel> serverChannelFactory(boolean domainSocket) {
        ChannelFactory<? extends ServerChannel> usual = USUAL.serverChannelFactory(domainSocket);
        return () -> {
            ServerChannel server = usual.newChannel();
            // As a rule it would accept some before it hands on the first.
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
            channel.config().setRecvByteBufAllocator(new ShortReads());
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
        return USUAL.ioHandlerFactory();
    }

    @Override
    public DatagramChannel datagramChannel(InternetProtocolFamily family) {
        return USUAL.datagramChannel(family);
    }

    @Override
    public ChannelFactory<? extends DatagramChannel> datagramChannelFactory() {
        return USUAL.datagramChannelFactory();
    }

    @Override
    public ChannelFactory<? extends Channel> channelFactory(boolean domainSocket) {
        return USUAL.channelFactory(domainSocket);
    }
}
