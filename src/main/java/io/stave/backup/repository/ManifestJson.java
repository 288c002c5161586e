package io.stave.backup.repository;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.stave.BackupException;
import io.stave.BackupException.Reason;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.function.Function;
import java.util.regex.Pattern;

/** The encoding of a {@link Backup}. Unknown fields are ignored, and missing ones are empty, 0 or false. */
final class ManifestJson {

    /** Plain names, separated by slashes. No platform takes any of them for a parent, a root or a drive. */
    private static final Pattern NAME = Pattern.compile("(?!\\.+ *$)[^\\\\:\\p{Cntrl}]{1,255}");

    private ManifestJson() {}

    static byte[] write(Backup backup) {
        Fields fields = new Fields("{\n  ", ",\n  ", "\n}\n")
                .add("format", Repository.FORMAT)
                .add("time", backup.time().toString())
                .add("server", backup.server())
                .add("node", backup.node())
                .add("release", backup.release())
                .add("version", backup.version())
                .add("keep_seconds", backup.keep().toSeconds())
                .add("family", backup.lineage().family())
                .add("since", backup.lineage().since().toString())
                .add("checkpoint", backup.checkpoint());
        if (!backup.shards().isEmpty()) {
            fields.add("shards", backup.shards(), ManifestJson::write);
        }
        return fields.add("files", backup.files(), ManifestJson::write)
                .toString()
                .getBytes(StandardCharsets.US_ASCII);
    }

    private static Fields write(StoredShard shard) {
        return new Fields("{", ", ", "}")
                .add("number", shard.number())
                .add("from", shard.from())
                .add("to", shard.to())
                .add("node", shard.node())
                .add("version", shard.version());
    }

    private static Fields write(StoredFile file) {
        Fields fields = new Fields("{", ", ", "}")
                .add("path", file.path())
                .add("length", file.length())
                .add("sha256", file.sha256())
                .add("stamp", file.stamp())
                .addIf(file.checked(), "checked")
                .addIf(file.refersToBlobs(), "blobs");
        return file.lastLoss() == 0 ? fields : fields.add("last_loss", file.lastLoss());
    }

    /** An object that is being written. */
    private static final class Fields {
        private final StringJoiner text;

        Fields(String begin, String separator, String end) {
            this.text = new StringJoiner(separator, begin, end);
        }

        Fields add(String name, String value) {
            return raw(name, Json.quote(value));
        }

        Fields add(String name, long value) {
            return raw(name, Long.toString(value));
        }

        @CanIgnoreReturnValue
        <T> Fields add(String name, List<T> elements, Function<T, Fields> writer) {
            StringJoiner array = new StringJoiner(",\n    ", "[\n    ", "\n  ]").setEmptyValue("[]");
            elements.forEach(element -> array.add(writer.apply(element).toString()));
            return raw(name, array.toString());
        }

        Fields addIf(boolean set, String name) {
            return set ? raw(name, "true") : this;
        }

        private Fields raw(String name, String value) {
            text.add('"' + name + "\": " + value);
            return this;
        }

        @Override
        public String toString() {
            return text.toString();
        }
    }

    /** @throws BackupException if it is malformed, or from a newer release */
    static Backup read(byte[] document) {
        Json json = new Json(document);
        Map<String, String> fields = new HashMap<>();
        List<StoredFile> files = new ArrayList<>();
        List<StoredShard> shards = new ArrayList<>();
        try {
            json.object(name -> {
                switch (name) {
                    case "format" -> Repository.rejectNewerFormat(Integer.parseInt(json.scalar()));
                    case "files" -> json.array(() -> files.add(file(json.scalars())));
                    case "shards" -> json.array(() -> shards.add(shard(json.scalars())));
                    default -> fields.put(name, json.scalar());
                }
            });
            json.end();
            return new Backup(
                    time(fields, "time"),
                    text(fields, "server"),
                    text(fields, "node"),
                    text(fields, "release"),
                    number(fields, "version"),
                    Duration.ofSeconds(number(fields, "keep_seconds")),
                    List.copyOf(files),
                    List.copyOf(shards),
                    new Lineage(text(fields, "family"), time(fields, "since")),
                    text(fields, "checkpoint"));
        } catch (IOException | DateTimeException | NumberFormatException e) {
            String reason = String.valueOf(e.getMessage());
            throw new BackupException(
                    Reason.DAMAGED,
                    "a backup manifest is damaged: " + reason.substring(0, Math.min(reason.length(), 300))
                            + ". 'stave backup list' shows which backups can be read",
                    e);
        }
    }

    private static StoredShard shard(Map<String, String> fields) throws IOException {
        return new StoredShard(
                (int) number(fields, "number"),
                (int) number(fields, "from"),
                (int) number(fields, "to"),
                text(fields, "node"),
                number(fields, "version"));
    }

    private static StoredFile file(Map<String, String> fields) throws IOException {
        String path = text(fields, "path");
        for (String name : path.split("/", -1)) {
            if (!NAME.matcher(name).matches()) {
                throw new IOException("the path " + Json.quote(path) + " is outside the backup");
            }
        }
        return new StoredFile(
                path,
                number(fields, "length"),
                text(fields, "sha256"),
                text(fields, "stamp"),
                Boolean.parseBoolean(text(fields, "checked")),
                Boolean.parseBoolean(text(fields, "blobs")),
                number(fields, "last_loss"));
    }

    private static String text(Map<String, String> fields, String name) {
        return fields.getOrDefault(name, "");
    }

    private static long number(Map<String, String> fields, String name) throws IOException {
        long number = Long.parseLong(fields.getOrDefault(name, "0"));
        if (number < 0) {
            throw new IOException(name + " is negative");
        }
        return number;
    }

    private static Instant time(Map<String, String> fields, String name) {
        return fields.containsKey(name) ? Instant.parse(fields.get(name)) : Instant.EPOCH;
    }
}
