package io.stave.crash.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.cli.CommandResult;
import io.stave.crash.support.Namespace;
import io.stave.crash.support.Volume;
import io.stave.engine.format.segment.SegmentNames;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Repairs a store from its backup on a volume that another program has filled, and follows the advice of each command
 * until a delete works. Runs in a {@link Namespace}.
 */
public final class FullDiskRepair {

    private static final int KEYS = 8000;

    private final Path store;
    private final Path others;
    private final Path backups;

    private FullDiskRepair(Path volume, Path scratch) {
        this.store = volume.resolve("store");
        this.others = volume.resolve("others");
        this.backups = scratch.resolve("backups");
    }

    /** Arguments: "lost", "flipped" or "refused", and a directory for the volume and the backups. */
    public static void main(String[] arguments) throws Exception {
        Path scratch = Path.of(arguments[1]);
        Volume made;
        try {
            made = Volume.tmpfs(scratch, 32 << 20);
        } catch (IOException e) {
            System.out.println(e.getMessage());
            System.exit(Namespace.CANNOT_MOUNT);
            return;
        }
        try (Volume volume = made) {
            FullDiskRepair test = new FullDiskRepair(volume.path(), scratch);
            test.fill();
            switch (arguments[0]) {
                case "lost" -> test.repairLostSegment();
                case "flipped" -> {
                    test.flipBitsAndFillDisk();
                    test.followDryRun();
                }
                case "refused" -> {
                    test.flipBitsAndFillDisk();
                    test.repairWithoutSpace();
                    test.followDryRun();
                }
                default -> throw new IllegalArgumentException(arguments[0]);
            }
        }
    }

    private void fill() {
        Options options = Options.defaults().durability(Durability.OS).mergePolicy(MergePolicy.manual());
        try (Stave open = Stave.open(store, options)) {
            for (int key = 0; key < KEYS; key++) {
                open.put(("key-" + key).getBytes(StandardCharsets.UTF_8), new byte[1000]);
            }
        }
        run(0, "backup", "create", "--store", store, backups);
    }

    private void repairLostSegment() throws IOException {
        Files.delete(store.resolve(SegmentNames.segment(2)));
        Volume.crowd(others);

        String report = run(0, "repair", "--from", backups, store);

        assertTrue(report.contains("deletes may fail too. Free space outside the store."), report);
        assertFalse(report.contains("writable"), report);
        free(Long.parseLong(figure("lacks (\\d+) bytes", run(1, "delete", store, "key-0"))));
        checkDelete();
    }

    private void flipBitsAndFillDisk() throws IOException {
        for (int id = 1; id <= 4; id++) {
            try (RandomAccessFile segment =
                    new RandomAccessFile(store.resolve(SegmentNames.segment(id)).toFile(), "rw")) {
                segment.seek(5000);
                segment.write(1);
            }
        }
        Volume.crowd(others);
    }

    private void repairWithoutSpace() {
        String refusal = run(1, "repair", "--from", backups, store);
        assertTrue(refusal.contains("--dry-run says how much is missing") && refusal.contains("'df -i'"), refusal);
    }

    private void followDryRun() throws IOException {
        String plan = run(3, "repair", "--dry-run", "--from", backups, store);
        assertTrue(plan.contains("the damaged files would be copied to"), plan);
        double shown = Double.parseDouble(figure("Free ([\\d.]+) MiB", plan)) * (1 << 20);
        String json = run(3, "repair", "--dry-run", "--json", "--from", backups, store);
        assertEquals(shown, Long.parseLong(figure("\"missingBytes\" : (\\d+)", json)), 0.1 * (1 << 20));
        free((long) shown);
        String report = run(0, "repair", "--from", backups, store);

        assertTrue(report.contains("quarantine to another disk, or free space outside the store."), report);
        try (var damaged = Files.newDirectoryStream(store.resolve("quarantine"))) {
            for (Path file : damaged) {
                Files.move(file, backups.resolveSibling(file.getFileName()));
            }
        }
        checkDelete();
    }

    private void checkDelete() {
        run(0, "delete", store, "key-0");
        try (Stave open = Stave.open(store)) {
            assertEquals(KEYS - 1, open.stats().keys());
        }
    }

    private void free(long bytes) throws IOException {
        try (RandomAccessFile file = new RandomAccessFile(others.toFile(), "rw")) {
            file.setLength(file.length() - bytes);
        }
    }

    private static String figure(String pattern, String text) {
        Matcher matcher = Pattern.compile(pattern).matcher(text);
        assertTrue(matcher.find(), text);
        return matcher.group(1);
    }

    private static String run(int exitCode, Object... arguments) {
        CommandResult result = CommandResult.of(arguments);
        assertEquals(exitCode, result.code(), result::toString);
        return result.out() + result.err();
    }
}
