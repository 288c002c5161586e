package io.stave.kafka;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.SYNC;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.streams.processor.internals.StateManager;
import org.apache.kafka.streams.processor.internals.Task.TaskType;
import org.apache.kafka.streams.state.internals.OffsetCheckpoint;
import org.jspecify.annotations.Nullable;

/**
 * The file {@code .checkpoint}, in which Kafka up to 4.2 keeps the changelog offsets of a task's stores.
 *
 * <p>Kafka applies these offsets to whichever store opens next, so an empty store would restore nothing. After a switch
 * back to RocksDB, no code of Stave runs that could prevent that. Therefore Stave's offsets must never be in the file,
 * not even after a crash. This class replaces Kafka's access to it, and gives stores the protocol of later releases:
 *
 * <ul>
 *   <li>A read returns the offsets that a Stave store has committed, whatever entries the file has.
 *   <li>A write commits the Stave stores. The file gets their offsets only as {@code TOPIC@stave}, which matches no
 *       changelog, but counts when an instance reports how much state it has.
 *   <li>The entries of RocksDB's copy of a store stay for exactly as long as that copy.
 *   <li>A store drops its offsets when it opens and the file has been deleted, by an operator to force a restore or by
 *       Kafka to detect a crash under exactly-once. The file therefore exists even if it has no entries.
 * </ul>
 *
 * <p>The entries of other stores pass through. Only the thread that owns the task calls it.
 */
final class OffsetFile extends OffsetCheckpoint {
    static final String NAME = ".checkpoint";
    private static final String ALIAS = "@stave";

    /** The format version and the number of entries. */
    private static final String NO_ENTRIES = "0\n0\n";

    private final StateManager manager;
    private final Map<String, Member> members = new HashMap<>();

    /** A Stave store, and the offsets of RocksDB's copy of it. */
    private record Member(Storage storage, @Nullable TopicPartition changelog, Map<TopicPartition, Long> rocksDb) {
        boolean owns(TopicPartition partition) {
            return changelog != null && changelog.topic().equals(partition.topic());
        }

        Map<TopicPartition, Long> select(Map<TopicPartition, Long> offsets) {
            Map<TopicPartition, Long> selected = new HashMap<>(offsets);
            selected.keySet().removeIf(partition -> !owns(partition));
            return selected;
        }
    }

    OffsetFile(StateManager manager) {
        super(new File(manager.baseDir(), NAME));
        this.manager = manager;
    }

    /** Adds or replaces a store, before it registers with Kafka. */
    void add(String name, Storage storage, @Nullable TopicPartition changelog, boolean hasRocksDb) throws IOException {
        Member member = new Member(storage, changelog, new HashMap<>());
        members.put(name, member);
        if (hasRocksDb) {
            member.rocksDb().putAll(member.select(super.read()));
        }
        if (global()) {
            // Kafka has read the file already. It cannot remove an offset, but takes null as none.
            Map<TopicPartition, Long> offsets = member.select(manager.changelogOffsets());
            offsets.replaceAll((partition, offset) -> null);
            offsets.putAll(member.select(storage.committedOffsets()));
            manager.updateChangelogOffsets(offsets);
        }
    }

    /** Durably removes the offsets of RocksDB's copy of a store. This must precede the removal of the copy. */
    void removeRocksDb(String name) throws IOException {
        Member member = members.get(name);
        Map<TopicPartition, Long> offsets = new HashMap<>(super.read());
        if (member != null) {
            member.rocksDb().clear();
            if (offsets.keySet().removeIf(member::owns)) {
                writeFile(offsets);
                KafkaInternals.syncDirectory(manager.baseDir().toPath());
            }
        }
    }

    @Override
    public Map<TopicPartition, Long> read() throws IOException {
        Map<TopicPartition, Long> offsets = new HashMap<>(super.read());
        offsets.keySet().removeIf(partition -> partition.topic().endsWith(ALIAS));
        for (Member member : members.values()) {
            TopicPartition changelog = member.changelog();
            if (changelog != null) {
                offsets.compute(changelog, (key, inFile) -> member.storage().committedOffset(key));
            }
        }
        return offsets;
    }

    @Override
    public void write(Map<TopicPartition, Long> offsets) throws IOException {
        Map<TopicPartition, Long> stored = new HashMap<>(offsets);
        for (Member member : members.values()) {
            Map<TopicPartition, Long> own = member.select(offsets);
            stored.keySet().removeAll(own.keySet());
            if (!member.storage().isOpen()) {
                // Kafka has reset the task, and may have deleted its directory.
                continue;
            }
            member.storage().commit(own);
            stored.putAll(member.rocksDb());
            // Kafka rejects unknown topics in the file of the global stores.
            if (member.rocksDb().isEmpty() && !global()) {
                own.forEach((changelog, offset) ->
                        stored.put(new TopicPartition(changelog.topic() + ALIAS, changelog.partition()), offset));
            }
        }
        writeFile(stored);
        loggedStores().forEach(Storage::requireOffsetFile);
    }

    @Override
    public void delete() throws IOException {
        loggedStores().forEach(Storage::requireOffsetFile);
        super.delete();
    }

    /** Kafka's own method deletes a file that has no entries. */
    private void writeFile(Map<TopicPartition, Long> offsets) throws IOException {
        if (!offsets.isEmpty() || loggedStores().isEmpty()) {
            super.write(offsets);
            return;
        }
        Path directory = manager.baseDir().toPath();
        Path temporary = directory.resolve(NAME + ".tmp");
        Files.writeString(temporary, NO_ENTRIES, CREATE, TRUNCATE_EXISTING, SYNC);
        Files.move(temporary, directory.resolve(NAME), StandardCopyOption.ATOMIC_MOVE);
        KafkaInternals.syncDirectory(directory);
    }

    private List<Storage> loggedStores() {
        return members.values().stream()
                .filter(member -> member.changelog() != null && member.storage().isOpen())
                .map(Member::storage)
                .toList();
    }

    private boolean global() {
        return manager.taskType() == TaskType.GLOBAL;
    }
}
