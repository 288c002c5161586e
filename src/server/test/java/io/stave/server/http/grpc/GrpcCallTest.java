package io.stave.server.http.grpc;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import com.google.protobuf.UnknownFieldSet.Field;
import io.stave.server.grpc.v1.AddRequest;
import io.stave.server.grpc.v1.BatchRequest;
import io.stave.server.grpc.v1.Operation;
import io.stave.server.http.exchange.HttpException;
import java.util.Collections;
import org.junit.jupiter.api.Test;

/** Tests messages that would expand to many times their size when parsed. */
class GrpcCallTest {

    @Test
    void unknownProtobufFieldsAreDiscarded() {
        UnknownFieldSet.Builder unknown = UnknownFieldSet.newBuilder();
        for (int number = 100; number < 1_000; number++) {
            unknown.addField(number, Field.newBuilder().addVarint(1).build());
        }
        AddRequest sent = AddRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8("a"))
                .setUnknownFields(unknown.build())
                .build();
        AddRequest received = GrpcCall.parse(sent.toByteArray(), AddRequest.parser());
        assertEquals(sent.getKey(), received.getKey());
        assertTrue(received.getUnknownFields().asMap().isEmpty());
    }

    private static int parsedOperations(int count) {
        BatchRequest sent = BatchRequest.newBuilder()
                .setNamespace("n")
                .addAllOperations(Collections.nCopies(count, Operation.getDefaultInstance()))
                .build();
        return GrpcCall.parse(sent.toByteArray(), BatchRequest.parser()).getOperationsCount();
    }

    @Test
    void grpcBatchWithTooManyOperationsIsRejectedWhileParsing() {
        assertEquals(10_000, parsedOperations(10_000));
        HttpException error = assertThrows(HttpException.class, () -> parsedOperations(500_000));
        assertEquals("BATCH_TOO_LONG", error.code());
    }
}
