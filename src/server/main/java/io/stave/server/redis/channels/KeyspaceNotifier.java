package io.stave.server.redis.channels;

import io.stave.server.redis.resp.ReplyException;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.AddDecimal;
import io.stave.server.service.Command.Append;
import io.stave.server.service.Command.Copy;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.PutNew;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Command.SetRange;
import io.stave.server.service.HandOff;
import io.stave.server.service.HashCommand.AddDecimalToField;
import io.stave.server.service.HashCommand.AddToField;
import io.stave.server.service.HashCommand.DeleteFields;
import io.stave.server.service.HashCommand.SetFields;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.PubSubMessage;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Publishes Redis keyspace notifications for writes made through any protocol. The node that orders a write publishes
 * its events. The {@code notify-keyspace-events} setting is kept in the store, so it is the same on all nodes.
 */
public final class KeyspaceNotifier {

    private static final NamespacedKey SETTING = NamespacedKey.clusterRecord("notify-keyspace-events");

    /** Announces a new setting to peers. They poll it every second, but a client may write sooner. */
    private static final byte[] SETTING_CHANNEL =
            "__stave__:notify-keyspace-events".getBytes(StandardCharsets.US_ASCII);

    /** The event classes that {@code A} stands for, including those of unsupported types. */
    private static final String ALL_EVENT_FLAGS = "g$lshzxetd";

    /** The flags that select keyspace channels, keyevent channels, or both. */
    private static final String CHANNEL_FLAGS = "KE";

    private static final char GENERIC = 'g';
    private static final char STRING = '$';
    private static final char HASH = 'h';
    private static final char EXPIRED = 'x';

    private final PubSubBroker channels;
    private @Nullable KeyValueService service;

    /** The enabled flags. */
    private volatile String enabledFlags = "";

    /** Guarded by this. Incremented by every change and read, so that a stale result cannot overwrite a newer one. */
    private long epoch;

    /** Guarded by this. The number of changes not yet stored. */
    private int pendingChanges;

    KeyspaceNotifier(PubSubBroker channels) {
        this.channels = channels;
    }

    /** Loads the stored setting. */
    void connect(KeyValueService itsService) {
        service = itsService;
        var unused = itsService.get(SETTING, Consistency.ONE).thenAccept(value -> found(value, 0));
    }

    /** Picks up changes made on other nodes. Call once per second. */
    public void refresh() {
        if (service != null) {
            var unused = service.get(SETTING, Consistency.ONE).thenAccept(value -> {
                if (!text(value).equals(enabledFlags)) {
                    read(); // The local replica may be behind the last announcement.
                }
            });
        }
    }

    /** {@return whether a message is a peer's announcement of the setting} */
    static boolean isSetting(PubSubMessage message) {
        return Arrays.equals(message.channel(), SETTING_CHANNEL);
    }

    /** Applies a peer's announcement. */
    synchronized void onSettingMessage(PubSubMessage setting) {
        epoch++;
        applyFlags(new String(setting.text(), StandardCharsets.US_ASCII));
    }

    private void read() {
        long turn;
        synchronized (this) {
            turn = ++epoch;
        }
        if (service != null) {
            var unused = service.get(SETTING, Consistency.QUORUM).thenAccept(value -> found(value, turn));
        }
    }

    private synchronized void found(@Nullable Value value, long turn) {
        if (turn == epoch && pendingChanges == 0) {
            applyFlags(text(value));
        }
    }

    private static String text(@Nullable Value setting) {
        return setting == null ? "" : new String(setting.bytes(), StandardCharsets.US_ASCII);
    }

    /** {@return the enabled flags, formatted as Redis does} */
    public String setting() {
        String letters = enabledFlags;
        return letters.startsWith(ALL_EVENT_FLAGS) ? "A" + letters.substring(ALL_EVENT_FLAGS.length()) : letters;
    }

    /**
     * Changes the setting. The future completes once it is stored.
     *
     * @throws ReplyException if a flag is unknown
     */
    public CompletableFuture<?> change(String setting) {
        String letters = normalizeFlags(setting);
        KeyValueService store = service;
        synchronized (this) {
            applyFlags(letters);
            if (store == null) {
                return CompletableFuture.completedFuture(null);
            }
            pendingChanges++;
        }
        byte[] text = letters.getBytes(StandardCharsets.US_ASCII);
        Command write = letters.isEmpty() ? new Delete(SETTING) : new Put(SETTING, text);
        return store.execute(ServiceTransaction.of(write), Consistency.QUORUM).whenComplete((done, failure) -> {
            synchronized (this) {
                pendingChanges--;
                epoch++;
            }
            if (failure == null) {
                store.publish(new PubSubMessage(Namespace.DEFAULT, false, false, SETTING_CHANNEL, text));
            }
        });
    }

    /** {@return the setting with {@code A} expanded, in Redis's flag order} */
    private static String normalizeFlags(String setting) {
        if (!setting.matches("[A" + ALL_EVENT_FLAGS.replace("$", "\\$") + CHANNEL_FLAGS + "]*")) {
            throw new ReplyException("ERR CONFIG SET failed (possibly related to argument 'notify-keyspace-events') - "
                    + "Invalid event class character. Use 'A" + ALL_EVENT_FLAGS + CHANNEL_FLAGS
                    + "'; new-key and key-miss events are not supported.");
        }
        StringBuilder letters = new StringBuilder();
        for (char letter : (ALL_EVENT_FLAGS + CHANNEL_FLAGS).toCharArray()) {
            boolean isMeant = setting.indexOf('A') >= 0 && ALL_EVENT_FLAGS.indexOf(letter) >= 0;
            if (isMeant || setting.indexOf(letter) >= 0) {
                letters.append(letter);
            }
        }
        return letters.toString();
    }

    private void applyFlags(String letters) {
        boolean any = letters.indexOf('K') >= 0 || letters.indexOf('E') >= 0;
        boolean expiries = any && letters.indexOf(EXPIRED) >= 0;
        if (service != null && !letters.equals(enabledFlags)) {
            service.listen(any ? this::applied : null, expiries ? key -> emit(EXPIRED, "expired", key) : null);
        }
        enabledFlags = letters;
    }

    private void applied(ServiceTransaction transaction, Outcome outcome) {
        if (transaction.isClearing()) {
            return; // Redis publishes no event for the keys that FLUSHDB removes.
        }
        for (int i = 0; outcome.applied() && i < outcome.results().size(); i++) {
            Command command = transaction.commands().get(i);
            Result result = outcome.results().get(i);
            if (result.done() && !command.key().isInternal()) {
                applied(command, result);
            }
        }
    }

    private void applied(Command command, Result result) {
        NamespacedKey key = command.key();
        if (command instanceof HandOff late) {
            applied(late.write(), result);
        } else if (command instanceof Put put) {
            put(put);
        } else if (command instanceof PutNew several) {
            several.puts().forEach(this::put);
        } else if (command instanceof Delete) {
            emit(GENERIC, "del", key);
        } else if (command instanceof SetExpiry change) {
            boolean isPast = change.expiry() > Value.NEVER && change.expiry() <= System.currentTimeMillis();
            emit(GENERIC, change.expiry() == Value.NEVER ? "persist" : isPast ? "del" : "expire", key);
        } else if (command instanceof Add) {
            emit(STRING, "incrby", key);
        } else if (command instanceof AddDecimal) {
            emit(STRING, "incrbyfloat", key);
        } else if (command instanceof Append) {
            emit(STRING, "append", key);
        } else if (command instanceof SetRange && result.write() != null) {
            emit(STRING, "setrange", key);
        } else if (command instanceof Copy copy && result.write() != null) {
            copied(copy);
        } else if (command instanceof SetFields) {
            emit(HASH, "hset", key);
        } else if (command instanceof AddToField) {
            emit(HASH, "hincrby", key);
        } else if (command instanceof AddDecimalToField) {
            emit(HASH, "hincrbyfloat", key);
        } else if (command instanceof DeleteFields) {
            emit(HASH, "hdel", key);
            if (service != null) {
                // A read that has to wait for the disk has found a record.
                var read = service.get(key, Consistency.ONE);
                if (read.isDone() && read.join() == null) {
                    emit(GENERIC, "del", key); // its last field was removed
                }
            }
        }
    }

    private void put(Put put) {
        if (put.type() == Value.Type.HASH) {
            emit(HASH, "hset", put.key());
        } else {
            emit(STRING, "set", put.key());
        }
        if (put.expiry() != Value.NEVER && put.expiry() != Command.KEEP_EXPIRY) {
            emit(GENERIC, "expire", put.key());
        }
    }

    private void copied(Copy copy) {
        if (!copy.move()) {
            emit(GENERIC, "copy_to", copy.to());
        } else if (copy.key().namespace().equals(copy.to().namespace())) {
            emit(GENERIC, "rename_from", copy.key());
            emit(GENERIC, "rename_to", copy.to());
        } else {
            emit(GENERIC, "move_from", copy.key());
            emit(GENERIC, "move_to", copy.to());
        }
    }

    private void emit(char kind, String event, NamespacedKey key) {
        String letters = enabledFlags;
        if (letters.indexOf(kind) < 0) {
            return;
        }
        String database = key.namespace().equals(Namespace.DEFAULT)
                ? "0"
                : key.namespace().name();
        byte[] name = event.getBytes(StandardCharsets.US_ASCII);
        if (letters.indexOf('K') >= 0) {
            emit(key, "__keyspace@" + database + "__:", key.bytes(), name);
        }
        if (letters.indexOf('E') >= 0) {
            emit(key, "__keyevent@" + database + "__:", name, key.bytes());
        }
    }

    private void emit(NamespacedKey key, String beginning, byte[] end, byte[] text) {
        ByteArrayOutputStream channel = new ByteArrayOutputStream();
        channel.writeBytes(beginning.getBytes(StandardCharsets.UTF_8));
        channel.writeBytes(end);
        int unused = channels.publish(new PubSubMessage(key.namespace(), false, false, channel.toByteArray(), text));
    }
}
