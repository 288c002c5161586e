package io.stave.crash.byteman;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Codec;
import io.stave.Durability;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.TypedStave;
import io.stave.WriteOptions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Small applications with a typical bug, and their correct versions. Each has keys of its own, and reports an operation
 * as the key that must then exist.
 */
enum SampleApplication {

    /** A worker moves a job from the queue to the results in two writes, and a crash between them loses it. */
    JOB_QUEUE {
        @Override
        void run(Stave store, Consumer<String> done, boolean buggy) {
            store.apply(new Batch().put(key("queued"), VALUE).put(key("submitted"), VALUE));
            done.accept(id("submitted"));
            if (buggy) {
                store.delete(key("queued"));
                store.put(key("finished"), VALUE);
            } else {
                store.apply(new Batch().delete(key("queued")).put(key("finished"), VALUE));
            }
        }

        @Override
        void check(Stave store) {
            assertEquals(
                    store.contains(key("submitted")), store.contains(key("queued")) ^ store.contains(key("finished")));
        }
    },

    /** One rare write among many has its failure logged and forgotten. */
    SWALLOWED_FAILURE {
        @Override
        void run(Stave store, Consumer<String> done, boolean buggy) {
            for (int i = 0; i < 30; i++) {
                store.put(key("heartbeat"), VALUE);
            }
            try {
                store.put(key("order"), VALUE);
            } catch (StaveException e) {
                if (!buggy) {
                    throw e;
                }
            }
            done.accept(id("order"));
        }
    },

    /** An asynchronous write is reported before it has completed. */
    UNAWAITED_FUTURE {
        @Override
        void run(Stave store, Consumer<String> done, boolean buggy) {
            for (int i = 0; i < 3; i++) {
                CompletableFuture<Long> write = store.putAsync(key(i), VALUE);
                if (!buggy) {
                    write.join();
                }
                done.accept(id(i));
                write.join();
            }
        }
    },

    /** A callback reports an asynchronous write even if it has failed. */
    IGNORED_FAILED_FUTURE {
        @Override
        void run(Stave store, Consumer<String> done, boolean buggy) {
            store.putAsync(key("event"), VALUE)
                    .whenComplete((version, failure) -> {
                        if (buggy || failure == null) {
                            done.accept(id("event"));
                        }
                    })
                    .join();
        }
    },

    /** Writes are buffered in memory, and reported before the buffer is flushed. */
    WRITE_BEHIND {
        @Override
        void run(Stave store, Consumer<String> done, boolean buggy) {
            Batch buffer = new Batch();
            List<String> pending = new ArrayList<>();
            for (int i = 0; i < 3; i++) {
                buffer.put(key(i), VALUE);
                (buggy ? done : (Consumer<String>) pending::add).accept(id(i));
            }
            CompletableFuture.runAsync(() -> store.apply(buffer)).join();
            pending.forEach(done);
        }
    },

    /** A write is reported without an fsync, which only a power cut shows. */
    MISSING_SYNC {
        @Override
        void run(Stave store, Consumer<String> done, boolean buggy) {
            // Large enough to fill several segments.
            for (int i = 0; i < 5; i++) {
                store.put(key(i), new byte[30_000], WriteOptions.defaults().durability(Durability.OS));
            }
            if (!buggy) {
                store.sync();
            }
            done.accept(id(4));
        }
    },

    /** A transfer takes two writes. It is one of 301 operations, which all write through the same layers. */
    LAYERED_TRANSFER {
        @Override
        void run(Stave store, Consumer<String> done, boolean buggy) {
            for (int i = 0; i < 300; i++) {
                book(store, Map.of("account " + i % 10, 100L));
                if (i == 170 && buggy) {
                    book(store, Map.of("account 1", -30L));
                    book(store, Map.of("account 2", 30L));
                } else if (i == 170) {
                    book(store, Map.of("account 1", -30L, "account 2", 30L));
                }
            }
        }

        private void book(Stave store, Map<String, Long> amounts) {
            Layers.call(
                    5,
                    () -> store.runInTransaction(tx -> amounts.forEach(
                            (account, amount) -> tx.on(accounts(store)).increment(account, amount))));
        }

        private TypedStave<String, Long> accounts(Stave store) {
            return store.space(name()).typed(Codec.STRING, Codec.LONG);
        }

        @Override
        void check(Stave store) {
            long total = accounts(store).asMap().values().stream()
                    .mapToLong(Long::longValue)
                    .sum();
            assertEquals(0, total % 100, "money has vanished");
        }
    },

    /** A loop skips the sync for one of 200 messages, which it reports from the same line as the others. */
    SKIPPED_SYNC {
        @Override
        void run(Stave store, Consumer<String> done, boolean buggy) {
            for (int i = 0; i < 200; i++) {
                store.put(key(i), VALUE, WriteOptions.defaults().durability(Durability.OS));
                if (!buggy || i != 137) {
                    store.sync();
                }
                done.accept(id(i));
            }
        }
    },

    /** One of many callers of a proxied repository ignores a failure. Only an injected fault can show that. */
    FAILURE_BEHIND_PROXY {
        @Override
        void run(Stave store, Consumer<String> done, boolean buggy) {
            Consumer<Runnable> repository = Layers.proxy();
            Consumer<String> save = name -> repository.accept(() -> Layers.call(5, () -> store.put(key(name), VALUE)));
            for (int i = 0; i < 30; i++) {
                save.accept("heartbeat");
            }
            try {
                save.accept("order");
            } catch (StaveException e) {
                if (!buggy) {
                    throw e;
                }
            }
            done.accept(id("order"));
        }
    };

    static final byte[] VALUE = new byte[20];

    abstract void run(Stave store, Consumer<String> done, boolean buggy);

    /** Checks the application's invariants, apart from the existence of what it has reported. */
    void check(Stave store) {}

    String id(Object name) {
        return name() + '/' + name;
    }

    byte[] key(Object name) {
        return id(name).getBytes(UTF_8);
    }

    static void checkAll(Stave store, List<String> done) {
        done.forEach(id -> assertTrue(store.contains(id.getBytes(UTF_8)), "lost " + id));
        for (SampleApplication application : values()) {
            application.check(store);
        }
    }
}
