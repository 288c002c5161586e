import io.stave.*;
import java.nio.file.Path;
import java.time.*;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;

/** Login sessions that survive a restart, and expire after 30 minutes without a request. */
class Sessions {
    static final WriteOptions IDLE_TIMEOUT = WriteOptions.defaults().timeToLive(Duration.ofMinutes(30));

    final TypedStave<UUID, String> users;

    Sessions(Stave store) {
        this.users = store.space("sessions").typed(Codec.UUID, Codec.STRING);
    }

    UUID logIn(String user) {
        UUID session = UUID.randomUUID();
        users.put(session, user, IDLE_TIMEOUT);
        return session;
    }

    /** Returns the session's user and restarts its timeout, or returns null if the session has ended. */
    String authenticate(UUID session) {
        TypedEntry<UUID, String> entry = users.getEntry(session);
        if (entry == null) {
            return null;
        }
        // A plain put could bring back a session that has just ended.
        users.compareAndSet(session, entry.version(), entry.value(), IDLE_TIMEOUT);
        return entry.value();
    }

    public static void main(String[] args) {
        // The example has its own clock, so that it does not have to wait.
        Instant start = Instant.now();
        AtomicReference<Instant> now = new AtomicReference<>(start);
        Options options = Options.defaults().clock(now::get);

        UUID active;
        UUID idle;
        try (Stave store = Stave.open(Path.of(args[0]), options)) {
            Sessions sessions = new Sessions(store);
            active = sessions.logIn("ada");
            idle = sessions.logIn("bob");
            now.set(start.plus(Duration.ofMinutes(20)));
            sessions.authenticate(active);
        }

        now.set(start.plus(Duration.ofMinutes(40)));
        try (Stave store = Stave.open(Path.of(args[0]), options)) {
            Sessions sessions = new Sessions(store);
            System.out.println("active session: " + sessions.authenticate(active));
            System.out.println("idle session: " + sessions.authenticate(idle));
        }
    }
}
