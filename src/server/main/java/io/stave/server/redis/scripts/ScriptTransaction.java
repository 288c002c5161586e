package io.stave.server.redis.scripts;

import io.stave.server.jvm.HeapBudget;
import io.stave.server.redis.TransactionQueue;
import io.stave.server.redis.TransactionQueue.QueuedScript;
import io.stave.server.replica.codec.LengthPrefixed;
import io.stave.server.replica.codec.OutcomeCodec;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Attempt;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Procedure;
import io.stave.server.service.Procedure.Call;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.ServiceTransaction.Requirement;
import io.stave.server.service.Value;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;

/**
 * A {@code MULTI} block that contains scripts. Only the leader runs scripts, so the whole block goes there as one
 * procedure call and commits as one transaction. The outcome has a result for each command and each script, in queue
 * order; the value of a script's result is its encoded reply.
 *
 * <pre>
 * format = 2 (1), which distinguishes it from a {@link ScriptRequest}
 * the commands and the watched keys, as {@link TransactionCodec}, preceded by their length (4)
 * number of scripts (4), then for each: number of commands before it (4), length of its request (4), request
 * </pre>
 */
public final class ScriptTransaction {

    private static final byte FORMAT = 2;

    /** The maximum size of all results together. */
    private static final long MAX_RESULT_BYTES = HeapBudget.SCRIPT_RESULTS.bytes();

    private final Procedure.Data data;
    private final List<Result> results = new ArrayList<>();
    private long resultBytes;

    private ScriptTransaction(Procedure.Data data) {
        this.data = data;
    }

    /** {@return the call that executes a queue} */
    public static Call encode(TransactionQueue queue, List<Requirement> watched) {
        Set<NamespacedKey> keys = new LinkedHashSet<>();
        watched.forEach(requirement -> keys.add(requirement.key()));
        queue.commands().forEach(command -> command.forEachKey(keys::add));
        queue.scripts().forEach(script -> keys.addAll(script.call().keys()));
        return new Call(List.copyOf(keys), request(queue, watched), false);
    }

    /** Executes an encoded queue. The outcome is not applied if a watched key has changed. */
    public static CompletableFuture<Outcome> submit(KeyValueService service, Call call) {
        if (!service.runsScriptsInTransactions()) {
            throw new ServiceException(
                    Reason.UNAVAILABLE,
                    "scripts in a transaction require release 0.4 on all nodes of the cluster; nothing was written");
        }
        return service.call(List.of(call)).thenApply(replies -> {
            Outcome outcome = decodeOutcome(replies.get(0));
            for (Result result : outcome.results()) {
                Value value = result.value();
                if (value != null && value.isChunked()) {
                    service.locate(call.keys().get(0), value); // With shards, all keys share a slot.
                }
            }
            return outcome;
        });
    }

    private static byte[] request(TransactionQueue queue, List<Requirement> watched) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            out.writeByte(FORMAT);
            LengthPrefixed.write(
                    TransactionCodec.encode(new ServiceTransaction(queue.commands(), watched, false, null)), out);
            out.writeInt(queue.scripts().size());
            for (QueuedScript script : queue.scripts()) {
                out.writeInt(script.commandsBefore());
                LengthPrefixed.write(script.call().request(), out);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes.toByteArray();
    }

    private static Outcome decodeOutcome(byte[] response) {
        try {
            return OutcomeCodec.decode(new DataInputStream(new ByteArrayInputStream(response)))
                    .get();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Whether a procedure request is a transaction, as opposed to a single script. */
    static boolean isTransaction(byte[] request) {
        return request.length > 0 && request[0] == FORMAT;
    }

    /**
     * Runs a request on the leader and returns the encoded outcome.
     *
     * @param scripts runs the request of one script and returns its reply
     * @throws ServiceException if a limit is exceeded; nothing is written then
     */
    static byte[] run(byte[] request, Procedure.Data data, UnaryOperator<byte[]> scripts) {
        ByteBuffer in = ByteBuffer.wrap(request, 1, request.length - 1);
        return OutcomeCodec.encode(Attempt.done(new ScriptTransaction(data).run(in, scripts)));
    }

    private Outcome run(ByteBuffer in, UnaryOperator<byte[]> scripts) {
        ServiceTransaction plain = TransactionCodec.read(LengthPrefixed.read(in));
        for (int i = 0; i < plain.requirements().size(); i++) {
            Requirement watched = plain.requirements().get(i);
            Outcome found = data.execute(List.of(new Command.Get(watched.key())));
            if (!watched.condition().holds(found.result().value())) {
                return new Outcome(false, i, List.of());
            }
        }
        List<Command> commands = plain.commands();
        int executed = 0;
        for (int left = in.getInt(); left > 0; left--) {
            int commandsBefore = in.getInt();
            execute(commands.subList(executed, commandsBefore));
            executed = commandsBefore;
            Value reply = Value.of(scripts.apply(LengthPrefixed.read(in)), null, 0, Value.NEVER, 0);
            add(Result.received(Result.Status.DONE, reply, 0, 0));
        }
        execute(commands.subList(executed, commands.size()));
        return new Outcome(true, -1, results);
    }

    private void execute(List<Command> commands) {
        if (!commands.isEmpty()) {
            data.execute(commands).results().forEach(this::add);
        }
    }

    private void add(Result result) {
        Value value = result.value();
        resultBytes += value == null ? 0 : value.bytes().length; // Also assembles it before the next update.
        if (resultBytes > MAX_RESULT_BYTES) {
            throw new ServiceException(
                    Reason.VALUE_TOO_LONG,
                    "the replies of the transaction exceed " + MAX_RESULT_BYTES + " bytes; nothing was written");
        }
        results.add(result);
    }
}
