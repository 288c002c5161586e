package io.stave.backup.repository;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The manifest of a backup: a JSON document whose name includes its checksum. Fields may be added, since older releases
 * ignore unknown ones.
 *
 * @param time the backup contains every write acknowledged before this time
 * @param server the id of its {@linkplain Lineage series}, which is that of the store, server or cluster: eight
 *     hexadecimal digits
 * @param node the node that made the backup; for a store, its series
 * @param release the Stave release that wrote it
 * @param version the last version in the data
 * @param keep the retention period; zero to keep it until deleted
 * @param shards the shards of a sharded cluster, each uploaded by one node; empty for a single store
 * @param checkpoint the store id in its MANIFEST, which a restored store keeps among its origins; empty for a server
 */
public record Backup(
        Instant time,
        String server,
        String node,
        String release,
        long version,
        Duration keep,
        List<StoredFile> files,
        List<StoredShard> shards,
        Lineage lineage,
        String checkpoint) {

    /** The directory of the files of a store that is not a shard. */
    public static final String STORE = "store/";

    /** A backup id: time, server id and manifest checksum. */
    private static final Pattern ID = Pattern.compile("\\d{8}T\\d{9}Z-[0-9a-f]{8}-[0-9a-f]{16}");

    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmssSSS'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);
    private static final int CHECKSUM_DIGITS = 16;

    /** A backup of a single server. */
    public Backup(
            Instant time,
            String server,
            String node,
            String release,
            long version,
            Duration keep,
            List<StoredFile> files) {
        this(time, server, node, release, version, keep, files, List.of(), Lineage.UNKNOWN, "");
    }

    /** Returns a copy with a different file list. */
    Backup with(List<StoredFile> others) {
        return new Backup(time, server, node, release, version, keep, others, shards, lineage, checkpoint);
    }

    public Backup with(Lineage descent) {
        return new Backup(time, server, node, release, version, keep, files, shards, descent, checkpoint);
    }

    public Backup withShards(List<StoredShard> all) {
        return new Backup(time, server, node, release, version, keep, files, all, lineage, checkpoint);
    }

    /** The running release, or empty if it is unknown. */
    public static String runningRelease() {
        return Objects.requireNonNullElse(Backup.class.getPackage().getImplementationVersion(), "");
    }

    /** Whether it is that of a library's store, and not of a server. */
    public boolean isOfStore() {
        return !checkpoint.isEmpty();
    }

    /** The id of the first series of its family. */
    public String family() {
        return lineage.family().isEmpty() ? server : lineage.family();
    }

    /** The files uploaded by a node. */
    Stream<StoredFile> filesOf(String name) {
        if (shards.isEmpty()) {
            return node.equals(name) ? files.stream() : Stream.empty();
        }
        List<String> directories = shards.stream()
                .filter(shard -> shard.node().equals(name))
                .map(StoredShard::directory)
                .toList();
        return files.stream().filter(file -> directories.stream().anyMatch(file.path()::startsWith));
    }

    /** Whether the records of every store were checked during the upload. Releases up to 0.9 checked none. */
    public boolean isChecked() {
        return files.stream()
                        .filter(file -> file.isManifest() && file.checked())
                        .count()
                == StoredFile.stores(files).size();
    }

    /** The mark of each store's last lossy repair, or 0, by directory. */
    Map<String, Long> losses() {
        Map<String, Long> losses = new HashMap<>();
        files.stream().filter(StoredFile::isManifest).forEach(file -> losses.put(file.directory(), file.lastLoss()));
        return losses;
    }

    /** {@return whether a repair had lost records of this data at any time before the backup} */
    public boolean followsLossyRepair() {
        return files.stream().anyMatch(file -> file.lastLoss() != 0);
    }

    /** Whether the retention period has passed at this age. */
    boolean isExpired(Duration age) {
        return !keep.isZero() && age.compareTo(keep) > 0;
    }

    /** {@return the total size of the files} */
    public long bytes() {
        return files.stream().mapToLong(StoredFile::length).sum();
    }

    /** Whether a name is that of a backup. */
    static boolean isId(String name) {
        try {
            return ID.matcher(name).matches() && time(name) != null;
        } catch (DateTimeException e) {
            return false;
        }
    }

    /** Extracts the time from a backup id, to the millisecond. */
    public static Instant time(String id) {
        return TIME.parse(id.substring(0, id.indexOf('-')), Instant::from);
    }

    /** Extracts the server id from a backup id. */
    public static String server(String id) {
        return id.split("-", -1)[1];
    }

    /** Computes this backup's id from its serialized manifest. */
    String id(byte[] document) {
        return TIME.format(time) + "-" + server + "-" + Checksums.of(document).substring(0, CHECKSUM_DIGITS);
    }

    public byte[] document() {
        return ManifestJson.write(this);
    }

    /**
     * Parses a manifest and verifies it against the checksum in its id.
     *
     * @throws BackupException if it is corrupt or from a newer release
     */
    static Backup read(String id, byte[] document) {
        checkChecksum(id, Checksums.of(document));
        return read(document);
    }

    static void checkChecksum(String id, String sha256) {
        if (!id.endsWith(sha256.substring(0, CHECKSUM_DIGITS))) {
            throw new BackupException(
                    Reason.DAMAGED,
                    "the backup " + id
                            + " is damaged: its list of files fails the checksum. Restore another backup by its name, or this one"
                            + " with 'stave backup restore --salvage'");
        }
    }

    public static Backup read(byte[] document) {
        return ManifestJson.read(document);
    }
}
