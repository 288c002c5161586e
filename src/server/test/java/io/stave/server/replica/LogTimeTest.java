package io.stave.server.replica;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;

import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Attempt;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Get;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.ExpiryTimeBase;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a key expires between the same two log entries on every replica, and stays expired. */
class LogTimeTest {

    private static final NamespacedKey KEY = NamespacedKey.of(Namespace.DEFAULT, new byte[] {1});
    private static final NamespacedKey OTHER = NamespacedKey.of(Namespace.DEFAULT, new byte[] {2});

    @TempDir
    private Path directory;

    private static Result apply(Replica replica, long time, Command command) {
        byte[] entry = TransactionCodec.encode(ServiceTransaction.of(command));
        TransactionCodec.stamp(entry, time);
        Attempt<Outcome> response = replica.apply(replica.applied() + 1, ByteBuffer.wrap(entry));
        replica.commit();
        return response.get().result();
    }

    @Test
    void keyStaysExpiredIfTheNextLeadersClockIsBehind() {
        try (Replica replica = new Replica(directory, unused -> new CompletableFuture<>(), Runnable::run)) {
            Result unused = apply(replica, 1_000, new Put(KEY, new byte[1], null, 2_000, Condition.NONE, false));
            assertNotNull(replica.get(KEY), "expiry depends on log time, not on the wall clock");
            ServiceTransaction read = ServiceTransaction.of(new Get(KEY));
            assertNull(replica.get(read, 2_000).result().value(), "a read may use a later time than the last entry's");
            Result unusedToo = apply(replica, 2_000, new Get(OTHER));
            assertNull(replica.get(KEY));
            assertEquals(Status.ABSENT, apply(replica, 1_500, new Delete(KEY)).status());
            assertEquals(2_000, replica.time());
            assertNull(replica.get(KEY));
        }
    }

    /** Otherwise the correction would expire a key that a client has made persistent. */
    @Test
    void clockCorrectionSkipsAKeyWhoseExpiryHasChanged() {
        WallClockExpiry due = new WallClockExpiry(KEY, 9_000, 5_000);
        ExpiryTimeBase corrected = new ExpiryTimeBase(1_000, 1_000);
        Value same = Value.of(new byte[1], null, 1, 5_000, 7);
        assertEquals(KEY, due.follow(same, 9, corrected).commands().get(0).key());
        Value stays = Value.of(new byte[1], null, 1, Value.NEVER, 8);
        Delete forget = (Delete) due.follow(stays, 9, corrected).commands().get(0);
        assertEquals(KEY.due(), forget.key());
    }

    /** There may be millions, which would not fit in memory at once. */
    @Test
    void expiryCorrectionsAfterAClockJumpAreBatched() {
        List<Command> records = new ArrayList<>();
        for (int i = 0; i < WallClockExpiry.BATCH_SIZE + 5; i++) {
            NamespacedKey key =
                    NamespacedKey.of(Namespace.DEFAULT, Integer.toString(i).getBytes(US_ASCII));
            records.add(new Put(key.due(), new byte[2 * Long.BYTES]));
        }
        try (Replica replica = new Replica(directory, unused -> new CompletableFuture<>(), Runnable::run)) {
            byte[] entry = TransactionCodec.encode(new ServiceTransaction(records, List.of(), false, null));
            TransactionCodec.stamp(entry, 1_000);
            Attempt<Outcome> unused = replica.apply(1, ByteBuffer.wrap(entry));
            replica.commit();
            WallClockExpiry.Corrections first = replica.correct(1_000, WallClockExpiry.beginning());
            assertEquals(WallClockExpiry.BATCH_SIZE, first.changes().size());
            assertNotNull(first.last());
            WallClockExpiry.Corrections rest = replica.correct(1_000, first.last());
            assertEquals(5, rest.changes().size());
            assertNull(rest.last());
        }
    }
}
