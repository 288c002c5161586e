import io.stave.*;
import java.io.IOException;
import java.nio.file.*;
import java.util.*;

/**
 * Backups that upload only new files, and can each be restored. A directory stands in for the bucket of an object
 * store, whose uploads are atomic and durable.
 */
class IncrementalBackup {
    final Path bucket;

    IncrementalBackup(Path bucket) throws IOException {
        this.bucket = Files.createDirectories(bucket);
    }

    /** Updates the local checkpoint, and uploads it. Returns the number of files that the bucket already had. */
    int upload(Stave store, Path checkpoint, String backup) throws IOException {
        List<String> listing = new ArrayList<>();
        int reused = 0;
        for (CheckpointFile file : store.checkpoint(checkpoint).files()) {
            // Names repeat with other content, so objects are named by identity.
            Path object = bucket.resolve(file.identity());
            if (Files.exists(object)) {
                reused++;
            } else {
                Files.copy(checkpoint.resolve(file.name()), object);
            }
            listing.add(file.identity() + " " + file.name());
        }
        // Last, so that every backup with a listing is complete.
        Files.write(bucket.resolve(backup + ".list"), listing);
        return reused;
    }

    /** The listing ends with the MANIFEST, so an interrupted download does not open as a store. */
    void download(String backup, Path directory) throws IOException {
        Files.createDirectory(directory);
        for (String line : Files.readAllLines(bucket.resolve(backup + ".list"))) {
            String[] identityAndName = line.split(" ");
            Files.copy(bucket.resolve(identityAndName[0]), directory.resolve(identityAndName[1]));
        }
    }

    static TypedStave<String, Long> stock(Stave store) {
        return store.space("stock").typed(Codec.STRING, Codec.LONG);
    }

    public static void main(String[] args) throws IOException {
        Path root = Path.of(args[0]);
        Path checkpoint = root.resolve("checkpoint");
        IncrementalBackup backups = new IncrementalBackup(root.resolve("bucket"));
        try (Stave store = Stave.open(root.resolve("store"))) {
            stock(store).put("tea", 10L);
            backups.upload(store, checkpoint, "monday");
            stock(store).put("jam", 4L);
            System.out.println("tuesday reuses " + backups.upload(store, checkpoint, "tuesday") + " files");
        }

        for (String backup : List.of("monday", "tuesday")) {
            Path downloaded = root.resolve(backup + "-downloaded");
            Path restored = root.resolve(backup + "-restored");
            backups.download(backup, downloaded);
            Stave.restore(downloaded, restored); // verifies every record
            try (Stave store = Stave.open(restored, Options.defaults().createIfMissing(false))) {
                System.out.println(backup + ": " + new TreeMap<>(stock(store).asMap()));
            }
        }
    }
}
