package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileRequest;
import com.google.protobuf.BytesValue;
import com.google.protobuf.Message;

/**
 * Selects one of the two connections that a node keeps to each peer: one for small control messages and one for data.
 * TCP delivers in order, so heartbeats need their own connection to avoid queueing behind data. Only the sender
 * distinguishes the two.
 */
enum Lane {
    /** Heartbeats, votes, read indexes and status. */
    CONTROL,

    /** Log entries, snapshot files, and client requests with their replies. */
    DATA;

    /** Larger messages take noticeable time on a slow link. */
    static final int LARGE_BYTES = 32 << 10;

    /** A request to a shard that consists of its header only asks whether the shard is up to date. */
    private static final int SHARD_HEADER_BYTES = 6;

    static Lane of(Message request) {
        if (request instanceof AppendEntriesRequest append) {
            // JRaft marks a probe with empty data. It has to stay in order with the entries.
            return append.getEntriesCount() > 0 || append.hasData() ? DATA : CONTROL;
        }
        if (request instanceof BytesValue bytes) {
            return bytes.getValue().size() > SHARD_HEADER_BYTES ? DATA : CONTROL;
        }
        return request instanceof GetFileRequest || request.getSerializedSize() > LARGE_BYTES ? DATA : CONTROL;
    }
}
