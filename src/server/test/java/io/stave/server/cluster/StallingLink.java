package io.stave.server.cluster;

import com.alipay.sofa.jraft.util.Endpoint;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** A link to a node that can be stalled. As with TCP, data sent in the meantime is delivered later. */
final class StallingLink implements AutoCloseable {

    private final ServerSocket server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    private final List<Socket> sockets = new CopyOnWriteArrayList<>();
    private boolean stalled;
    private volatile int bytesPerSecond;

    StallingLink(Endpoint to) throws IOException {
        start(() -> {
            while (true) {
                Socket client = server.accept();
                Socket target = new Socket(to.getIp(), to.getPort());
                sockets.add(client);
                sockets.add(target);
                start(() -> copy(client, target));
                start(() -> copy(target, client));
            }
        });
    }

    private interface IoTask {
        void run() throws IOException;
    }

    private static void start(IoTask task) {
        Thread thread = new Thread(() -> {
            try {
                task.run();
            } catch (IOException e) {
                // One end has closed.
            }
        });
        thread.setDaemon(true);
        thread.start();
    }

    private void copy(Socket from, Socket to) throws IOException {
        try (InputStream in = from.getInputStream();
                OutputStream out = to.getOutputStream()) {
            byte[] bytes = new byte[1 << 13];
            for (int length = in.read(bytes); length >= 0; length = in.read(bytes)) {
                awaitResume();
                out.write(bytes, 0, length);
                int rate = bytesPerSecond;
                if (rate > 0) {
                    LockSupport.parkNanos(TimeUnit.SECONDS.toNanos(length) / rate);
                }
            }
            awaitResume();
        }
    }

    private synchronized void awaitResume() throws IOException {
        try {
            while (stalled) {
                wait();
            }
        } catch (InterruptedException e) {
            throw new IOException(e);
        }
    }

    /** The address for clients to connect to. */
    Endpoint address() {
        return new Endpoint("127.0.0.1", server.getLocalPort());
    }

    /** Limits the bandwidth of each connection in each direction. */
    void throttle(int rate) {
        bytesPerSecond = rate;
    }

    synchronized void setStalled(boolean stall) {
        stalled = stall;
        notifyAll();
    }

    @Override
    public void close() {
        setStalled(false);
        try {
            server.close();
            for (Socket socket : sockets) {
                socket.close();
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
