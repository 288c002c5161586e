package io.stave.server.redis;

import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.stave.server.redis.resp.RespOutput;
import io.stave.server.redis.resp.RespOutput.Gap;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Download;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Sends a large reply without blocking the event loop, at the rate the client reads it. A reply with very many elements
 * is encoded on a worker thread, and chunked values are read as they are sent. Confined to the event loop.
 */
final class StreamedReply {

    private static final Logger LOG = System.getLogger("io.stave");
    private static final int CHUNK_SIZE = 256 << 10;

    private final RedisConnection connection;
    private final ChannelHandlerContext context;
    private @Nullable RespOutput text;
    private List<Gap> gaps = List.of();

    /** One per gap. All are opened up front, since a value may be overwritten before it is sent. */
    private List<Download> downloads = List.of();

    /** The number of encoded bytes, and of gaps, sent so far. */
    private int sent;

    private int gap;
    private @Nullable Download download;
    private long position;
    private long left;

    /** Whether an operation is in progress that will resume sending by itself. */
    private boolean busy;

    private boolean closed;

    StreamedReply(RedisConnection connection, ChannelHandlerContext context) {
        this.connection = connection;
        this.context = context;
    }

    /** Returns the approximate memory held, excluding bytes already passed to the channel. */
    long bytes() {
        return (text == null ? 0 : text.uncounted()) + (download == null ? 0 : CHUNK_SIZE);
    }

    /** Encodes a large reply on a worker thread, then sends it. */
    void write(PendingReply<?> reply, Executor elsewhere, RespOutput into) {
        busy = true;
        var unused = CompletableFuture.runAsync(() -> reply.write(into), elsewhere)
                .whenComplete((nothing, failure) -> context.executor().execute(() -> {
                    reply.end();
                    busy = false;
                    if (failure != null) {
                        connection.fail(failure);
                    }
                    if (closed || failure != null) {
                        into.clear();
                    } else {
                        connection.replies().ended(reply, into.isError(0));
                        into.truncate(reply.silent ? 0 : into.length());
                        send(into, 0);
                    }
                }));
    }

    /**
     * Sends encoded replies, streaming chunked values into their gaps.
     *
     * @param place the offset of the last reply, which is replaced by an error if its values cannot be opened
     */
    void send(RespOutput written, int place) {
        text = written;
        try {
            downloads = open(connection.service(), written.gaps());
        } catch (RuntimeException e) {
            written.truncate(place);
            written.error("ERR a large value cannot be read now: " + e.getMessage()
                    + ". Writes by the same command have taken effect");
        }
        gaps = written.gaps();
        resume();
    }

    private static List<Download> open(KeyValueService service, List<Gap> gaps) {
        List<Download> open = new ArrayList<>(gaps.size());
        try {
            for (Gap gap : gaps) {
                open.add(service.open(gap.value()));
            }
            return open;
        } catch (RuntimeException e) {
            open.forEach(Download::close);
            throw e;
        }
    }

    /** Sends as much as the channel accepts. */
    void resume() {
        if (busy || closed || text == null) {
            return;
        }
        busy = true; // guards against re-entry from a write
        while (download == null && context.channel().isWritable()) {
            int end = gap < gaps.size() ? gaps.get(gap).offset() : text.length();
            int next = Math.min(end, sent + CHUNK_SIZE);
            send(Arrays.copyOfRange(text.bytes(), sent, next));
            sent = next;
            if (sent == end && gap == gaps.size()) {
                close();
                context.executor().execute(connection.replies()::streamedReplySent);
                return;
            }
            if (sent == end) {
                download = downloads.get(gap);
                Gap first = gaps.get(gap++);
                position = first.from();
                left = first.length();
            }
        }
        if (download == null || !context.channel().isWritable()) {
            busy = false;
            return;
        }
        long max = Math.min(CHUNK_SIZE, connection.share().currentLimit());
        var unused = download.read(position, (int) Math.min(left, max))
                .whenComplete((piece, failure) -> context.executor().execute(() -> take(piece, failure)));
    }

    private void take(byte @Nullable [] piece, @Nullable Throwable failure) {
        if (closed) {
            return;
        }
        if (piece == null) {
            // Part of the reply has been sent, so closing is the only way to signal the failure.
            LOG.log(Level.ERROR, "cannot read a chunked value, closing the connection: " + failure);
            connection.close();
            return;
        }
        position += piece.length;
        left -= piece.length;
        if (left == 0 && download != null) {
            download.close();
            download = null;
        }
        send(piece);
        busy = false;
        resume();
    }

    private void send(byte[] piece) {
        var unused = context.writeAndFlush(Unpooled.wrappedBuffer(piece), context.voidPromise());
    }

    void close() {
        closed = true;
        downloads.forEach(Download::close);
        if (text != null) {
            text.clear();
        }
    }
}
