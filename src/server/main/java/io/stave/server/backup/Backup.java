package io.stave.server.backup;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import io.stave.server.backup.BackupException.Reason;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The manifest of a backup: a JSON document whose name includes its checksum. Fields may be added, since older releases
 * ignore unknown ones.
 *
 * @param time the backup contains every write acknowledged before this time
 * @param server the id of the server or cluster: eight hexadecimal digits
 * @param node the node that made the backup
 * @param release the Stave release that wrote it
 * @param version the last version in the data
 * @param keep the retention period; zero to keep it until deleted
 * @param shards the shards of a sharded cluster, each uploaded by one node; empty for a single store
 */
public record Backup(
        Instant time,
        String server,
        String node,
        String release,
        long version,
        Duration keep,
        List<StoredFile> files,
        List<StoredShard> shards) {

    /** A backup id: time, server id and manifest checksum. */
    static final Pattern ID = Pattern.compile("\\d{8}T\\d{9}Z-[0-9a-f]{8}-[0-9a-f]{16}");

    private static final JsonFactory JSON = new JsonFactory();
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmssSSS'Z'").withZone(ZoneOffset.UTC);
    private static final int CHECKSUM_DIGITS = 16;

    /** A backup of a single store. */
    Backup(
            Instant time,
            String server,
            String node,
            String release,
            long version,
            Duration keep,
            List<StoredFile> files) {
        this(time, server, node, release, version, keep, files, List.of());
    }

    /** Returns a copy with a different file list. */
    Backup with(List<StoredFile> others) {
        return new Backup(time, server, node, release, version, keep, others, shards);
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
    boolean isChecked() {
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

    /** Extracts the time from a backup id, to the millisecond. */
    static Instant time(String id) {
        return TIME.parse(id.substring(0, id.indexOf('-')), Instant::from);
    }

    /** Extracts the server id from a backup id. */
    static String server(String id) {
        return id.split("-", -1)[1];
    }

    /** Computes this backup's id from its serialized manifest. */
    String id(byte[] document) {
        return TIME.format(time) + "-" + server + "-" + Checksums.of(document).substring(0, CHECKSUM_DIGITS);
    }

    byte[] document() {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (JsonGenerator json = JSON.createGenerator(out)) {
            json.useDefaultPrettyPrinter();
            json.writeStartObject();
            json.writeNumberField("format", Repository.FORMAT);
            json.writeStringField("time", time.toString());
            json.writeStringField("server", server);
            json.writeStringField("node", node);
            json.writeStringField("release", release);
            json.writeNumberField("version", version);
            json.writeNumberField("keep_seconds", keep.toSeconds());
            if (!shards.isEmpty()) {
                json.writeArrayFieldStart("shards");
                for (StoredShard shard : shards) {
                    json.writeStartObject();
                    json.writeNumberField("number", shard.number());
                    json.writeNumberField("from", shard.from());
                    json.writeNumberField("to", shard.to());
                    json.writeStringField("node", shard.node());
                    json.writeNumberField("version", shard.version());
                    json.writeEndObject();
                }
                json.writeEndArray();
            }
            json.writeArrayFieldStart("files");
            for (StoredFile file : files) {
                json.writeStartObject();
                json.writeStringField("path", file.path());
                json.writeNumberField("length", file.length());
                json.writeStringField("sha256", file.sha256());
                json.writeStringField("stamp", file.stamp());
                if (file.checked()) {
                    json.writeBooleanField("checked", true);
                }
                if (file.lastLoss() != 0) {
                    json.writeNumberField("last_loss", file.lastLoss());
                }
                json.writeEndObject();
            }
            json.writeEndArray();
            json.writeEndObject();
        } catch (IOException e) {
            throw new IllegalStateException("writing to memory cannot fail", e);
        }
        return out.toByteArray();
    }

    /**
     * Parses a manifest and verifies it against the checksum in its id.
     *
     * @throws BackupException if it is corrupt or from a newer release
     */
    static Backup read(String id, byte[] document) {
        if (!id.endsWith(Checksums.of(document).substring(0, CHECKSUM_DIGITS))) {
            throw new BackupException(
                    Reason.DAMAGED, "the backup " + id + " is damaged: its manifest fails the checksum");
        }
        return read(document);
    }

    static Backup read(byte[] document) {
        try (JsonParser json = JSON.createParser(document)) {
            Fields fields = new Fields();
            for (json.nextToken(); json.nextToken() == JsonToken.FIELD_NAME; ) {
                fields.read(json);
            }
            return new Backup(
                    fields.time,
                    fields.server,
                    fields.node,
                    fields.release,
                    fields.version,
                    Duration.ofSeconds(fields.keep),
                    List.copyOf(fields.files),
                    List.copyOf(fields.shards));
        } catch (IOException | DateTimeException | NumberFormatException e) {
            throw new BackupException(Reason.DAMAGED, "a backup manifest is damaged: " + e.getMessage(), e);
        }
    }

    private static final class Fields {
        private Instant time = Instant.EPOCH;
        private String server = "";
        private String node = "";
        private String release = "";
        private long version;
        private long keep;
        private final List<StoredFile> files = new ArrayList<>();
        private final List<StoredShard> shards = new ArrayList<>();

        void read(JsonParser json) throws IOException {
            String name = json.currentName();
            JsonToken value = json.nextToken();
            switch (name) {
                case "format" -> Repository.rejectNewerFormat(json.getIntValue());
                case "time" -> time = Instant.parse(json.getText());
                case "server" -> server = json.getText();
                case "node" -> node = json.getText();
                case "release" -> release = json.getText();
                case "version" -> version = json.getLongValue();
                case "keep_seconds" -> keep = json.getLongValue();
                case "files" -> {
                    while (json.nextToken() == JsonToken.START_OBJECT) {
                        files.add(file(object(json)));
                    }
                }
                case "shards" -> {
                    while (json.nextToken() == JsonToken.START_OBJECT) {
                        shards.add(shard(object(json)));
                    }
                }
                default -> {
                    if (value.isStructStart()) {
                        json.skipChildren();
                    }
                }
            }
        }

        /** Reads the scalar fields of an object. */
        private static Map<String, String> object(JsonParser json) throws IOException {
            Map<String, String> fields = new HashMap<>();
            while (json.nextToken() == JsonToken.FIELD_NAME) {
                String name = json.currentName();
                if (json.nextToken().isStructStart()) {
                    json.skipChildren();
                } else {
                    fields.put(name, json.getText());
                }
            }
            return fields;
        }

        private static String text(Map<String, String> fields, String name) {
            return fields.getOrDefault(name, "");
        }

        private static long number(Map<String, String> fields, String name) {
            return Long.parseLong(fields.getOrDefault(name, "0"));
        }

        private static StoredShard shard(Map<String, String> fields) {
            return new StoredShard(
                    (int) number(fields, "number"),
                    (int) number(fields, "from"),
                    (int) number(fields, "to"),
                    text(fields, "node"),
                    number(fields, "version"));
        }

        private static StoredFile file(Map<String, String> fields) throws IOException {
            String path = text(fields, "path");
            if (path.isEmpty()
                    || path.startsWith("/")
                    || List.of(path.split("/")).contains("..")) {
                throw new IOException("'" + path + "' is outside the server's directory");
            }
            return new StoredFile(
                    path,
                    number(fields, "length"),
                    text(fields, "sha256"),
                    text(fields, "stamp"),
                    Boolean.parseBoolean(text(fields, "checked")),
                    number(fields, "last_loss"));
        }
    }
}
