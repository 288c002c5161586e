package io.stave.server.redis;

import io.stave.server.access.Grant.Right;

/**
 * Tracks where a connection's pipelines may begin, as offsets in its input. Some clients, such as go-redis, resend a
 * whole pipeline if its first reply invites a retry, so the writes behind that command must not be applied.
 *
 * <p>The protocol does not delimit pipelines. One is taken to begin with a command that arrives while no reply is
 * outstanding, and to include what has been received when that command is refused. A retry arrives later, and is
 * accepted. Confined to the event loop.
 */
final class PipelineBounds {

    /** The error for the writes behind a refused command. */
    static final String REFUSED = "TRYAGAIN the first command of this pipeline was refused; nothing was done";

    private long received;
    private long commandStart;
    private long pipelineStart;
    private long refusedUntil;

    /** Counts input. {@code allReplied} is whether every executed command has had its reply. */
    void received(int bytes, boolean allReplied) {
        if (allReplied && commandStart == received) {
            pipelineStart = received;
        }
        received += bytes;
    }

    /** Notes that the next command starts with the last {@code unread} bytes. */
    void nextCommand(int unread) {
        commandStart = received - unread;
    }

    /** Whether the current command is the first of its pipeline. */
    boolean isFirst() {
        return commandStart == pipelineStart;
    }

    void refuseReceived() {
        refusedUntil = received;
    }

    /** Whether the current command must be refused because the first of its pipeline was. */
    boolean refuses(RedisCommand definition) {
        return commandStart < refusedUntil && (definition.isScript() || definition.right() != Right.READ);
    }
}
