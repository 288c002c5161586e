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
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Message;
import io.stave.server.service.Namespace;
import io.stave.server.service.Result;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Messages about what is done to keys, by whatever protocol: the keyspace notifications of Redis. The node that orders
 * a write publishes them. Which ones are sent is kept in the store, and so is the same on all nodes of a cluster.
 */
public final class KeyEvents {

    private static final Key SETTING = Key.ofServers("notify-keyspace-events");

    /** Where the other nodes hear a new setting. They would read it within a second, but a client may write before. */
    private static final byte[] CHANGED = "__stave__:notify-keyspace-events".getBytes(StandardCharsets.US_ASCII);

    /** The letters of all kinds, for which {@code A} stands: some are about types that there are not. */
    private static final String ALL = "g$lshzxetd";

    /** Whether the name of the key is in the channel, or in the text. */
    private static final String PLACES = "KE";

    private static final char GENERIC = 'g';
    private static final char STRING = '$';
    private static final char HASH = 'h';
    private static final char EXPIRED = 'x';

    private final Channels channels;
    private @Nullable KeyValueService service;

    /** The letters of those that are sent. */
    private volatile String wanted = "";

    /** Guarded by this: grows with each change and each reading, so that no answer replaces a later one. */
    private long asked;

    /** Guarded by this: how many changes are not in the store yet. */
    private int changing;

    KeyEvents(Channels channels) {
        this.channels = channels;
    }

    /** Sends what was wanted before the server was started. */
    void connect(KeyValueService itsService) {
        service = itsService;
        var unused = itsService.get(SETTING, Consistency.ONE).thenAccept(value -> found(value, 0));
    }

    /** Follows what another node has set. To be called once a second. */
    public void refresh() {
        if (service != null) {
            var unused = service.get(SETTING, Consistency.ONE).thenAccept(value -> {
                if (!text(value).equals(wanted)) {
                    read(); // What this node has may be older than what it has heard.
                }
            });
        }
    }

    /** {@return whether a message is one of those by which nodes tell each other the setting} */
    static boolean isSetting(Message message) {
        return Arrays.equals(message.channel(), CHANGED);
    }

    /** Takes such a message of another node. */
    synchronized void hear(Message setting) {
        asked++;
        begin(new String(setting.text(), StandardCharsets.US_ASCII));
    }

    private void read() {
        long turn;
        synchronized (this) {
            turn = ++asked;
        }
        if (service != null) {
            var unused = service.get(SETTING, Consistency.QUORUM).thenAccept(value -> found(value, turn));
        }
    }

    private synchronized void found(@Nullable Value value, long turn) {
        if (turn == asked && changing == 0) {
            begin(text(value));
        }
    }

    private static String text(@Nullable Value setting) {
        return setting == null ? "" : new String(setting.bytes(), StandardCharsets.US_ASCII);
    }

    /** {@return the letters of what is sent, as Redis writes them} */
    public String setting() {
        String letters = wanted;
        return letters.startsWith(ALL) ? "A" + letters.substring(ALL.length()) : letters;
    }

    /**
     * Changes what is sent; completes when that is kept.
     *
     * @throws ReplyException if it is not known
     */
    public CompletableFuture<?> change(String setting) {
        String letters = letters(setting);
        KeyValueService store = service;
        synchronized (this) {
            begin(letters);
            if (store == null) {
                return CompletableFuture.completedFuture(null);
            }
            changing++;
        }
        byte[] text = letters.getBytes(StandardCharsets.US_ASCII);
        Command write = letters.isEmpty() ? new Delete(SETTING) : new Put(SETTING, text);
        return store.execute(Transaction.of(write), Consistency.QUORUM).whenComplete((done, failure) -> {
            synchronized (this) {
                changing--;
                asked++;
            }
            if (failure == null) {
                store.publish(new Message(Namespace.DEFAULT, false, false, CHANGED, text));
            }
        });
    }

    /** {@return the letters that a setting stands for, in the order of Redis} */
    private static String letters(String setting) {
        if (!setting.matches("[A" + ALL.replace("$", "\\$") + PLACES + "]*")) {
            throw new ReplyException("ERR CONFIG SET failed (possibly related to argument 'notify-keyspace-events') - "
                    + "Invalid event class character. Use 'A" + ALL + PLACES
                    + "'; there are no events about keys that are new or missed.");
        }
        StringBuilder letters = new StringBuilder();
        for (char letter : (ALL + PLACES).toCharArray()) {
            boolean isMeant = setting.indexOf('A') >= 0 && ALL.indexOf(letter) >= 0;
            if (isMeant || setting.indexOf(letter) >= 0) {
                letters.append(letter);
            }
        }
        return letters.toString();
    }

    private void begin(String letters) {
        boolean any = letters.indexOf('K') >= 0 || letters.indexOf('E') >= 0;
        boolean expiries = any && letters.indexOf(EXPIRED) >= 0;
        if (service != null && !letters.equals(wanted)) {
            service.listen(any ? this::applied : null, expiries ? key -> tell(EXPIRED, "expired", key) : null);
        }
        wanted = letters;
    }

    private void applied(Transaction transaction, Outcome outcome) {
        if (transaction.isClearing()) {
            return; // Redis publishes no event for the keys that FLUSHDB removes.
        }
        for (int i = 0; outcome.applied() && i < outcome.results().size(); i++) {
            Command command = transaction.commands().get(i);
            Result result = outcome.results().get(i);
            if (result.done() && !command.key().isOfService()) {
                applied(command, result);
            }
        }
    }

    private void applied(Command command, Result result) {
        Key key = command.key();
        if (command instanceof HandOff late) {
            applied(late.write(), result);
        } else if (command instanceof Put put) {
            put(put);
        } else if (command instanceof PutNew several) {
            several.puts().forEach(this::put);
        } else if (command instanceof Delete) {
            tell(GENERIC, "del", key);
        } else if (command instanceof SetExpiry change) {
            boolean isPast = change.expiry() > Value.NEVER && change.expiry() <= System.currentTimeMillis();
            tell(GENERIC, change.expiry() == Value.NEVER ? "persist" : isPast ? "del" : "expire", key);
        } else if (command instanceof Add) {
            tell(STRING, "incrby", key);
        } else if (command instanceof AddDecimal) {
            tell(STRING, "incrbyfloat", key);
        } else if (command instanceof Append) {
            tell(STRING, "append", key);
        } else if (command instanceof SetRange && result.write() != null) {
            tell(STRING, "setrange", key);
        } else if (command instanceof Copy copy && result.write() != null) {
            copied(copy);
        } else if (command instanceof SetFields) {
            tell(HASH, "hset", key);
        } else if (command instanceof AddToField) {
            tell(HASH, "hincrby", key);
        } else if (command instanceof AddDecimalToField) {
            tell(HASH, "hincrbyfloat", key);
        } else if (command instanceof DeleteFields) {
            tell(HASH, "hdel", key);
            if (service != null && service.get(key, Consistency.ONE).getNow(null) == null) {
                tell(GENERIC, "del", key); // with its last field
            }
        }
    }

    private void put(Put put) {
        if (put.type() == Value.Type.HASH) {
            tell(HASH, "hset", put.key());
        } else {
            tell(STRING, "set", put.key());
        }
        if (put.expiry() != Value.NEVER && put.expiry() != Command.KEEP_EXPIRY) {
            tell(GENERIC, "expire", put.key());
        }
    }

    private void copied(Copy copy) {
        if (!copy.move()) {
            tell(GENERIC, "copy_to", copy.to());
        } else if (copy.key().namespace().equals(copy.to().namespace())) {
            tell(GENERIC, "rename_from", copy.key());
            tell(GENERIC, "rename_to", copy.to());
        } else {
            tell(GENERIC, "move_from", copy.key());
            tell(GENERIC, "move_to", copy.to());
        }
    }

    private void tell(char kind, String event, Key key) {
        String letters = wanted;
        if (letters.indexOf(kind) < 0) {
            return;
        }
        String database = key.namespace().equals(Namespace.DEFAULT)
                ? "0"
                : key.namespace().name();
        byte[] name = event.getBytes(StandardCharsets.US_ASCII);
        if (letters.indexOf('K') >= 0) {
            tell(key, "__keyspace@" + database + "__:", key.bytes(), name);
        }
        if (letters.indexOf('E') >= 0) {
            tell(key, "__keyevent@" + database + "__:", name, key.bytes());
        }
    }

    private void tell(Key key, String beginning, byte[] end, byte[] text) {
        ByteArrayOutputStream channel = new ByteArrayOutputStream();
        channel.writeBytes(beginning.getBytes(StandardCharsets.UTF_8));
        channel.writeBytes(end);
        int unused = channels.publish(new Message(key.namespace(), false, false, channel.toByteArray(), text));
    }
}
