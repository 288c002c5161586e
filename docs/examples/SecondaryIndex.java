import io.stave.*;
import java.nio.file.Path;
import java.util.List;

/** Users by id, with an index by city that always agrees with them. */
class SecondaryIndex {
    record User(String name, String city) {}
    record CityKey(String city, long id) {}

    static final Codec<User> USERS = Codec.tuple(User::new, User::name, Codec.STRING, User::city, Codec.STRING);
    static final Codec<CityKey> CITY_KEYS =
            Codec.tuple(CityKey::new, CityKey::city, Codec.STRING, CityKey::id, Codec.LONG);

    final Stave store;
    final TypedStave<Long, User> users;
    final TypedStave<CityKey, String> byCity;

    SecondaryIndex(Stave store) {
        this.store = store;
        this.users = store.space("users").typed(Codec.LONG, USERS);
        this.byCity = store.space("users-by-city").typed(CITY_KEYS, Codec.STRING);
    }

    void save(long id, User user) {
        store.runInTransaction(tx -> {
            User old = tx.on(users).get(id);
            if (old != null) {
                tx.on(byCity).delete(new CityKey(old.city(), id));
            }
            tx.on(users).put(id, user);
            tx.on(byCity).put(new CityKey(user.city(), id), "");
        });
    }

    /** Reads both tables through one snapshot, so that a concurrent save cannot come between them. */
    List<String> namesIn(String city) {
        try (Snapshot snapshot = store.snapshot();
                Range.Cursor<CityKey> keys = byCity.in(snapshot).prefix(city, Codec.STRING).keys()) {
            List<Long> ids = keys.stream().map(CityKey::id).toList();
            return users.in(snapshot).getAll(ids).stream().map(User::name).toList();
        }
    }

    public static void main(String[] args) {
        try (Stave store = Stave.open(Path.of(args[0]))) {
            SecondaryIndex index = new SecondaryIndex(store);
            index.save(1, new User("ada", "London"));
            index.save(2, new User("bob", "London"));
            index.save(3, new User("cy", "Paris"));
            index.save(2, new User("bob", "Paris"));
            System.out.println("London: " + index.namesIn("London"));
            System.out.println("Paris: " + index.namesIn("Paris"));
        }
    }
}
