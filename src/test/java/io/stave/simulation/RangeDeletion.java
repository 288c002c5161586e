package io.stave.simulation;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.Durability;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.simulation.KeyUniverse.Span;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;

/** A call of {@link Stave#deleteRange}. It is not atomic, so each of its batches is a write. */
record RangeDeletion(Simulation run, Round round) {

    void make(Span span, Durability durability) {
        WriteOptions options = WriteOptions.defaults().durability(durability);
        InvocationHandler recording = (proxy, method, arguments) -> switch (method.getName()) {
            case "apply" -> applyDeletes((Batch) arguments[0], (WriteOptions) arguments[1]);
            case "range", "prefix" -> span.of(run.store());
            default -> InvocationHandler.invokeDefault(proxy, method, arguments);
        };
        Stave recorded =
                (Stave) Proxy.newProxyInstance(Stave.class.getClassLoader(), new Class<?>[] {Stave.class}, recording);
        Observation deleted = new Observation("deleteRange " + span);
        Value[] before = run.history.current();
        long from = run.millis();
        run.tolerating(() -> {
            long count = span.prefix() == null
                    ? recorded.deleteRange(span.from(), span.to(), options)
                    : recorded.deletePrefix(span.prefix(), options);
            deleted.count(span.first(), span.end(), count);
            run.compare(Check.READ, deleted, Window.of(before, from, run.millis()));
        });
    }

    private BatchResult applyDeletes(Batch batch, WriteOptions options) {
        Write write = new Write("deleteRange", options.durability());
        batch.forEach(new Batch.Visitor() {
            @Override
            public void delete(ByteBuffer key) {
                byte[] bytes = new byte[key.remaining()];
                key.get(bytes);
                write.effects.add(new Effect.Delete(run.keys.indexOf(bytes)));
            }

            @Override
            public void put(ByteBuffer key, ByteBuffer value, WriteOptions ignored) {
                throw new AssertionError("a put");
            }

            @Override
            public void require(ByteBuffer key, long version) {
                throw new AssertionError("a condition");
            }
        });
        BatchResult[] result = new BatchResult[1];
        round.call(write, () -> write.wrote(result[0] = run.store().apply(batch, options)));
        if (write.failure != null) {
            throw write.failure;
        }
        return result[0];
    }
}
