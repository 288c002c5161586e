import io.stave.*;
import io.stave.backup.*;
import java.nio.file.*;
import java.time.*;
import java.util.*;

/** Two backups of a running store. The second copies only new files, and each can be restored. */
class IncrementalBackup {
    static TypedStave<String, Long> stock(Stave store) {
        return store.space("stock").typed(Codec.STRING, Codec.LONG);
    }

    public static void main(String[] args) {
        Path root = Path.of(args[0]);
        Backups backups = Backups.open(root.resolve("backups")).keep(Duration.ofDays(7));
        try (Stave store = Stave.open(root.resolve("store"))) {
            stock(store).put("tea", 10L);
            backups.create(store);
            stock(store).put("jam", 4L);
            backups.create(store);
        }

        for (BackupInfo backup : backups.list()) {
            Path restored = root.resolve(backup.name());
            backups.restore(backup.name(), restored);
            try (Stave store = Stave.open(restored, Options.defaults().createIfMissing(false))) {
                System.out.println(new TreeMap<>(stock(store).asMap()));
            }
        }
    }
}
