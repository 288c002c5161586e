package io.stave.compare;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.UnknownFieldSet.Field;
import com.google.protobuf.WireFormat;
import io.vertx.core.Future;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.List;

/**
 * The change feed of an etcd server. The few messages are encoded by hand to avoid a dependency; field numbers are from
 * etcd's rpc.proto and kv.proto.
 */
record EtcdFeed(int port) implements Feed {

    private static final int KEY = 1;
    private static final int PUT_VALUE = 2;
    private static final int TXN_SUCCESS = 2;
    private static final int OPERATION_PUT = 2;
    private static final int WATCH_CREATE = 1;
    private static final int WATCH_RANGE_END = 2;
    private static final int WATCH_START_REVISION = 3;
    private static final int ANSWER_HEADER = 1;
    private static final int ANSWER_CANCELED = 4;
    private static final int ANSWER_EVENT = 11;
    private static final int HEADER_REVISION = 3;
    private static final int EVENT_ENTRY = 2;
    private static final int ENTRY_REVISION = 3;
    private static final int ENTRY_VALUE = 5;

    /** A linearizable get. */
    static ByteString getRequest(ByteString key) {
        return field(KEY, key);
    }

    @Override
    public Future<Long> put(Grpc client, ByteString key) {
        return client.call(port, "/etcdserverpb.KV/Put", putRequest(key)).map(EtcdFeed::revision);
    }

    @Override
    public Future<long[]> putAll(Grpc client, List<ByteString> keys) {
        ByteString transaction = ByteString.copyFrom(keys.stream()
                .map(key -> field(TXN_SUCCESS, field(OPERATION_PUT, putRequest(key))))
                .toList());
        return client.call(port, "/etcdserverpb.KV/Txn", transaction).map(answer -> {
            long[] revisions = new long[keys.size()];
            Arrays.fill(revisions, revision(answer));
            return revisions;
        });
    }

    @Override
    public Future<Void> watch(Grpc client, String prefix, String cursor, boolean values, Listener listener) {
        ByteString first = ByteString.copyFromUtf8(prefix);
        byte[] end = first.toByteArray();
        end[end.length - 1]++;
        long start = cursor.isEmpty() ? 0 : Long.parseLong(cursor) + 1;
        ByteString create = field(KEY, first)
                .concat(field(WATCH_RANGE_END, ByteString.copyFrom(end)))
                .concat(field(WATCH_START_REVISION, Field.newBuilder().addVarint(start)));
        return client.stream(port, "/etcdserverpb.Watch/Watch", field(WATCH_CREATE, create), answer -> {
            try {
                readEvents(answer.newCodedInput(), listener);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            listener.reached(Long.toString(revision(answer)));
        });
    }

    private static void readEvents(CodedInputStream in, Listener listener) throws IOException {
        for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
            switch (WireFormat.getTagFieldNumber(tag)) {
                case ANSWER_CANCELED -> throw new IllegalStateException("etcd canceled the watch");
                case ANSWER_EVENT -> {
                    int outer = in.pushLimit(in.readRawVarint32());
                    int event = seek(in, EVENT_ENTRY).pushLimit(in.readRawVarint32());
                    listener.changed(
                            seek(in, KEY).readBytes(),
                            seek(in, ENTRY_REVISION).readInt64(),
                            seek(in, ENTRY_VALUE).readBytes());
                    in.popLimit(event);
                    in.skipRawBytes(in.getBytesUntilLimit());
                    in.popLimit(outer);
                }
                default -> in.skipField(tag);
            }
        }
    }

    private static long revision(ByteString answer) {
        try {
            ByteString header = seek(answer.newCodedInput(), ANSWER_HEADER).readBytes();
            return seek(header.newCodedInput(), HEADER_REVISION).readInt64();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Skips forward to a field's value. This works because etcd writes fields in numeric order. */
    private static CodedInputStream seek(CodedInputStream in, int number) throws IOException {
        for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
            if (WireFormat.getTagFieldNumber(tag) == number) {
                return in;
            }
            in.skipField(tag);
        }
        throw new IOException("etcd message lacks field " + number);
    }

    static ByteString putRequest(ByteString key) {
        return field(KEY, key).concat(field(PUT_VALUE, VALUE));
    }

    private static ByteString field(int number, ByteString bytes) {
        return field(number, Field.newBuilder().addLengthDelimited(bytes));
    }

    private static ByteString field(int number, Field.Builder value) {
        return value.build().toByteString(number);
    }
}
