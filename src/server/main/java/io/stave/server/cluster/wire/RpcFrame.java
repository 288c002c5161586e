package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.ErrorResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.PingRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.TimeoutNowRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.TimeoutNowResponse;
import com.google.protobuf.BytesValue;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Message;
import com.google.protobuf.Struct;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One message between two nodes. The big-endian wire format is: length of the rest (4 bytes), response flag (1),
 * request number (4), type (1), time (8), address length (2), address, and the Protocol Buffers message. Unknown types
 * are rejected.
 *
 * <p>Time and address are omitted for nodes of the first release. Support for them is negotiated in the TLS handshake
 * (ALPN).
 *
 * @param time on the serving node's clock, see {@link RemoteClock}. In a request, the deadline for starting it, or 0
 *     for none; in a response, when it was sent
 * @param address the final recipient of a relayed request; otherwise empty
 */
public record RpcFrame(boolean isResponse, int number, long time, String address, Message message) {

    /** The ALPN protocol name for frames with time and address. */
    static final String ROUTED = "stave/2";

    /** The {@link ErrorResponse} code for a request that was not executed and never will be. JRaft does not use it. */
    static final int NOT_EXECUTED = 100_000;

    /** The maximum request length: a log entry and whatever is batched with it. */
    static final int MAX_REQUEST = 8 << 20;

    /** The maximum request length for a client without a certificate. */
    static final int MAX_UNAUTHENTICATED_REQUEST = 4 << 10;

    /** The maximum response length: the values that one transaction may read. */
    static final int MAX_RESPONSE = 72 << 20;

    public static final int LENGTH_BYTES = 4;
    private static final int HEADER_BYTES = 1 + 4 + 1;
    private static final int ROUTE_BYTES = 8 + 2;

    /** A type's index is its number on the wire, so only append to this list. */
    private static final List<Message> TYPES = List.of(
            BytesValue.getDefaultInstance(),
            ErrorResponse.getDefaultInstance(),
            PingRequest.getDefaultInstance(),
            RequestVoteRequest.getDefaultInstance(),
            RequestVoteResponse.getDefaultInstance(),
            AppendEntriesRequest.getDefaultInstance(),
            AppendEntriesResponse.getDefaultInstance(),
            ReadIndexRequest.getDefaultInstance(),
            ReadIndexResponse.getDefaultInstance(),
            InstallSnapshotRequest.getDefaultInstance(),
            InstallSnapshotResponse.getDefaultInstance(),
            GetFileRequest.getDefaultInstance(),
            GetFileResponse.getDefaultInstance(),
            TimeoutNowRequest.getDefaultInstance(),
            TimeoutNowResponse.getDefaultInstance(),
            Struct.getDefaultInstance());

    private static final Map<Class<?>, Integer> NUMBERS = new HashMap<>();

    static {
        for (int i = 0; i < TYPES.size(); i++) {
            NUMBERS.put(TYPES.get(i).getClass(), i);
        }
    }

    /** A response saying that the request was not executed. */
    static Message notExecuted(@Nullable String why) {
        return ErrorResponse.newBuilder()
                .setErrorCode(NOT_EXECUTED)
                .setErrorMsg(String.valueOf(why))
                .build();
    }

    /**
     * Encodes the frame with its length prefix.
     *
     * @param routed whether the peer supports time and address
     */
    public ByteBuf encode(ByteBufAllocator allocator, boolean routed) {
        Integer type = NUMBERS.get(message.getClass());
        if (type == null) {
            throw new IllegalArgumentException("unsupported message type: " + message.getClass());
        }
        int length = message.getSerializedSize();
        byte[] to = address.getBytes(StandardCharsets.US_ASCII);
        int header = HEADER_BYTES + (routed ? ROUTE_BYTES + to.length : 0);
        ByteBuf bytes = allocator.buffer(LENGTH_BYTES + header + length);
        bytes.writeInt(header + length)
                .writeBoolean(isResponse)
                .writeInt(number)
                .writeByte(type);
        if (routed) {
            bytes.writeLong(time).writeShort(to.length).writeBytes(to);
        }
        try {
            CodedOutputStream out = CodedOutputStream.newInstance(bytes.nioBuffer(bytes.writerIndex(), length));
            message.writeTo(out);
            out.flush();
        } catch (IOException e) {
            bytes.release();
            throw new IllegalArgumentException("a message's length differs from its serialized size", e);
        }
        return bytes.writerIndex(bytes.writerIndex() + length);
    }

    /**
     * Decodes a frame without its length prefix.
     *
     * @param routed whether the peer supports time and address
     * @throws IOException if it is malformed
     */
    public static RpcFrame decode(ByteBuf bytes, boolean routed) throws IOException {
        if (bytes.readableBytes() < HEADER_BYTES + (routed ? ROUTE_BYTES : 0)) {
            throw new IOException("frame too short: " + bytes.readableBytes() + " bytes");
        }
        boolean isResponse = bytes.readBoolean();
        int number = bytes.readInt();
        int type = bytes.readUnsignedByte();
        if (type >= TYPES.size()) {
            throw new IOException("unknown message type " + type);
        }
        long time = routed ? bytes.readLong() : 0;
        int length = routed ? bytes.readUnsignedShort() : 0;
        if (length > bytes.readableBytes()) {
            throw new IOException("an address of " + length + " bytes exceeds the frame");
        }
        String address =
                bytes.readCharSequence(length, StandardCharsets.US_ASCII).toString();
        byte[] message = new byte[bytes.readableBytes()];
        bytes.readBytes(message);
        return new RpcFrame(
                isResponse,
                number,
                time,
                address,
                TYPES.get(type).getParserForType().parseFrom(message));
    }
}
