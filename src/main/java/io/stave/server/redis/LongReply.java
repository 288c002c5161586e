package io.stave.server.redis;

import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.stave.server.redis.resp.Output;
import io.stave.server.redis.resp.Output.Gap;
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
 * A reply that takes so long that the event loop serves others meanwhile: it has very many parts, which another thread
 * writes, or long values, which are read while they are sent. It is sent as fast as the client reads. For the event
 * loop.
 */
final class LongReply {

    private static final Logger LOG = System.getLogger("io.stave");
    private static final int PIECE_LENGTH = 256 << 10;

    private final Connection connection;
    private final ChannelHandlerContext context;
    private @Nullable Output text;
    private List<Gap> gaps = List.of();

    /** One for each gap; open from the beginning, for the values may be replaced before their turn comes. */
    private List<Download> downloads = List.of();

    /** How much of the text was sent, and how many gaps. */
    private int sent;

    private int gap;
    private @Nullable Download download;
    private long position;
    private long left;

    /** Whether something is under way that goes on by itself. */
    private boolean busy;

    private boolean closed;

    LongReply(Connection connection, ChannelHandlerContext context) {
        this.connection = connection;
        this.context = context;
    }

    /** About how much memory it takes beside what was sent. */
    long bytes() {
        return (text == null ? 0 : text.uncounted()) + (download == null ? 0 : PIECE_LENGTH);
    }

    /** Has a reply with many parts written on another thread, and sends it. */
    void write(Pending<?> reply, Executor elsewhere, Output into) {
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
                        into.cut(reply.silent ? 0 : into.length());
                        send(into, 0);
                    }
                }));
    }

    /**
     * Sends what was written, with the long values that belong into it.
     *
     * @param place where the last reply begins, which becomes an error if its values cannot be read
     */
    void send(Output written, int place) {
        text = written;
        try {
            downloads = open(connection.service(), written.gaps());
        } catch (RuntimeException e) {
            written.cut(place);
            written.error("ERR a long value cannot be read now: " + e.getMessage()
                    + ". Writes of the same command have taken effect");
        }
        gaps = written.gaps();
        goOn();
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

    /** Sends what can be sent now. */
    void goOn() {
        if (busy || closed || text == null) {
            return;
        }
        busy = true; // until the end of this, for sending may call it again
        while (download == null && context.channel().isWritable()) {
            int end = gap < gaps.size() ? gaps.get(gap).place() : text.length();
            int next = Math.min(end, sent + PIECE_LENGTH);
            send(Arrays.copyOfRange(text.bytes(), sent, next));
            sent = next;
            if (sent == end && gap == gaps.size()) {
                close();
                context.executor().execute(connection.replies()::longReplySent);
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
        long most = Math.min(PIECE_LENGTH, connection.share().most());
        var unused = download.read(position, (int) Math.min(left, most))
                .whenComplete((piece, failure) -> context.executor().execute(() -> take(piece, failure)));
    }

    private void take(byte @Nullable [] piece, @Nullable Throwable failure) {
        if (closed) {
            return;
        }
        if (piece == null) {
            // A part of it is under way, so there is no other way to say that the rest does not come.
            LOG.log(Level.ERROR, "a long value cannot be read, closing the connection: " + failure);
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
        goOn();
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
