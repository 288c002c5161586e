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
 * A message between two nodes. On the wire, big-endian: length of the rest (4), whether it is an answer (1), number of
 * the request (4), type (1), time (8), length of the address (2), address, and the message as Protocol Buffers have it.
 * Other types than these are refused.
 *
 * <p>Nodes of the first release know neither times nor addresses, and are sent none. Both ends say in the handshake of
 * TLS what they know.
 *
 * @param time by the clock of who gets requests, see {@link RemoteClock}. In a request: until when it may be carried
 *     out; 0 if for ever. In an answer: when it was sent
 * @param address of the node that a request is for, if it goes by way of another one; else empty
 */
public record Frame(boolean answer, int number, long time, String address, Message message) {

    /** What those say who know times and addresses. */
    static final String ROUTED = "stave/2";

    /**
     * The code of an {@link ErrorResponse} that says that nothing was done, and never will be. None of the engine's.
     */
    static final int UNDONE = 100_000;

    /** The length of the longest request: an entry of the log, and what is sent together with it. */
    static final int MAX_REQUEST = 8 << 20;

    /** That of a request of somebody who shows no certificate. */
    static final int MAX_STRANGER = 4 << 10;

    /** That of the longest answer: the values that one transaction may read. */
    static final int MAX_ANSWER = 72 << 20;

    public static final int LENGTH_BYTES = 4;
    private static final int HEADER_BYTES = 1 + 4 + 1;
    private static final int ROUTE_BYTES = 8 + 2;

    /** The place of a type is its number on the wire: new ones go to the end. */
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

    /** An answer that says that nothing was done. */
    static Message undone(@Nullable String why) {
        return ErrorResponse.newBuilder()
                .setErrorCode(UNDONE)
                .setErrorMsg(String.valueOf(why))
                .build();
    }

    /**
     * Writes a frame with its length.
     *
     * @param routed whether the other end knows times and addresses
     */
    public ByteBuf encode(ByteBufAllocator allocator, boolean routed) {
        Integer type = NUMBERS.get(message.getClass());
        if (type == null) {
            throw new IllegalArgumentException("nodes do not send each other a " + message.getClass());
        }
        int length = message.getSerializedSize();
        byte[] to = address.getBytes(StandardCharsets.US_ASCII);
        int header = HEADER_BYTES + (routed ? ROUTE_BYTES + to.length : 0);
        ByteBuf bytes = allocator.buffer(LENGTH_BYTES + header + length);
        bytes.writeInt(header + length).writeBoolean(answer).writeInt(number).writeByte(type);
        if (routed) {
            bytes.writeLong(time).writeShort(to.length).writeBytes(to);
        }
        try {
            CodedOutputStream out = CodedOutputStream.newInstance(bytes.nioBuffer(bytes.writerIndex(), length));
            message.writeTo(out);
            out.flush();
        } catch (IOException e) {
            bytes.release();
            throw new IllegalArgumentException("a message does not have the length that it says", e);
        }
        return bytes.writerIndex(bytes.writerIndex() + length);
    }

    /**
     * Reads a frame without its length.
     *
     * @param routed whether the other end knows times and addresses
     * @throws IOException if it is none
     */
    public static Frame decode(ByteBuf bytes, boolean routed) throws IOException {
        if (bytes.readableBytes() < HEADER_BYTES + (routed ? ROUTE_BYTES : 0)) {
            throw new IOException("a frame of " + bytes.readableBytes() + " bytes");
        }
        boolean answer = bytes.readBoolean();
        int number = bytes.readInt();
        int type = bytes.readUnsignedByte();
        if (type >= TYPES.size()) {
            throw new IOException("a message of type " + type);
        }
        long time = routed ? bytes.readLong() : 0;
        int length = routed ? bytes.readUnsignedShort() : 0;
        if (length > bytes.readableBytes()) {
            throw new IOException("an address of " + length + " bytes");
        }
        String address =
                bytes.readCharSequence(length, StandardCharsets.US_ASCII).toString();
        byte[] message = new byte[bytes.readableBytes()];
        bytes.readBytes(message);
        return new Frame(
                answer,
                number,
                time,
                address,
                TYPES.get(type).getParserForType().parseFrom(message));
    }
}
