package io.stave.server.cluster.group;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.conf.ConfigurationEntry;
import com.alipay.sofa.jraft.conf.ConfigurationManager;
import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.codec.v2.LogEntryV2CodecFactory;
import com.alipay.sofa.jraft.option.LogStorageOptions;
import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.TestDepth;
import io.stave.engine.io.WatchedFileSystem;
import io.stave.server.cluster.machine.NodeHost;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the log storage contract that JRaft relies on, with another group's log in the same store. */
@Tag("long")
class RaftLogTest {

    private static final int GROUP = 1;

    @TempDir
    private Path directory;

    private ConfigurationManager members;

    private Stave open() {
        return Stave.open(directory, Options.defaults().durability(Durability.OS));
    }

    private RaftLog log(Stave store, int group) {
        members = new ConfigurationManager();
        LogStorageOptions options = new LogStorageOptions();
        options.setConfigurationManager(members);
        options.setLogEntryCodecFactory(LogEntryV2CodecFactory.getInstance());
        RaftLog log = new RaftLog(store, group);
        assertTrue(log.init(options));
        return log;
    }

    private static LogEntry entry(long index, long term, Random random) {
        boolean change = random.nextInt(10) == 0;
        LogEntry entry = new LogEntry(change ? EntryType.ENTRY_TYPE_CONFIGURATION : EntryType.ENTRY_TYPE_DATA);
        entry.setId(new LogId(index, term));
        if (change) {
            entry.setPeers(List.of(new PeerId("localhost", 1 + random.nextInt(99))));
        } else {
            byte[] data = new byte[random.nextInt(50)];
            random.nextBytes(data);
            entry.setData(ByteBuffer.wrap(data));
        }
        return entry;
    }

    private static void check(TreeMap<Long, LogEntry> model, long first, long last, RaftLog log) {
        assertEquals(first, log.getFirstLogIndex());
        assertEquals(last, log.getLastLogIndex());
        assertNull(log.getEntry(first - 1));
        assertNull(log.getEntry(last + 1));
        model.forEach((index, entry) -> assertEquals(entry, log.getEntry(index), "entry " + index));
    }

    @Test
    @Tag("proof")
    void raftLogMatchesAModelAcrossTruncationsAndReopens() {
        int steps = TestDepth.of(1_000, 4_000, 20_000);
        Random random = new Random(11);
        TreeMap<Long, LogEntry> model = new TreeMap<>();
        long first = 1;
        long last = 0;
        Stave store = open();
        RaftLog other = log(store, GROUP + 1);
        assertTrue(other.appendEntry(entry(1, 1, random)));
        RaftLog log = log(store, GROUP);
        for (int step = 0; step < steps; step++) {
            int choice = random.nextInt(100);
            if (choice < 70) {
                List<LogEntry> entries = new ArrayList<>();
                for (int i = random.nextInt(8); i >= 0; i--) {
                    LogEntry entry = entry(++last, step, random);
                    entries.add(entry);
                    model.put(last, entry);
                }
                assertEquals(entries.size(), log.appendEntries(entries));
            } else if (choice < 80) {
                long kept = first + random.nextInt((int) (last - first) + 3);
                assertTrue(log.truncatePrefix(kept));
                first = kept;
                last = Math.max(last, kept - 1);
            } else if (choice < 90) {
                long kept = last - random.nextInt((int) (last - first) + 2);
                assertTrue(log.truncateSuffix(kept));
                last = kept;
            } else if (choice < 92) {
                first = 1 + random.nextInt((int) last + 100);
                last = first - 1;
                assertTrue(log.reset(first));
            } else if (choice < 95) {
                store.close();
                store = open();
                log = log(store, GROUP);
                long from = first;
                long to = last;
                long changes = model.subMap(from, true, Math.max(from, to + 1), false).values().stream()
                        .filter(entry -> entry.getType() == EntryType.ENTRY_TYPE_CONFIGURATION)
                        .count();
                long reported = 0;
                for (long index = from; index <= to; index++) {
                    ConfigurationEntry known = members.get(index);
                    reported += known.getId().getIndex() == index ? 1 : 0;
                }
                assertEquals(changes, reported);
                check(model, first, last, log);
            }
            model.headMap(first).clear();
            model.tailMap(last, false).clear();
            if (step % 50 == 0) {
                check(model, first, last, log);
                // One entry of the other group, plus the bounds and configuration changes of both.
                long others = count(store) - model.size();
                assertTrue(others <= 5, others + " keys are not log entries");
            }
        }
        check(model, first, last, log);
        assertEquals(1, log(store, GROUP + 1).getLastLogIndex());
        store.close();
    }

    @Test
    void truncatingFarBeyondTheLastIndexLeavesAnEmptyUsableLog() {
        try (Stave store = open()) {
            RaftLog log = log(store, GROUP);
            assertTrue(log.appendEntry(entry(1, 1, new Random(1))));
            long far = 1L << 50;
            assertTrue(log.truncatePrefix(far));
            assertEquals(far - 1, log.getLastLogIndex());
            assertEquals(far, log(store, GROUP).getFirstLogIndex());
            assertTrue(log.appendEntry(entry(far, 1, new Random(1))));
        }
    }

    @Test
    void appendFailsOnAnIndexGapOrAClosedStore() {
        Stave store = open();
        RaftLog log = log(store, GROUP);
        assertEquals(0, log.appendEntries(List.of(entry(5, 1, new Random(1)))), "a gap");
        store.close();
        assertEquals(0, log.appendEntries(List.of(entry(1, 1, new Random(1)))), "a closed store");
    }

    /** Otherwise a power loss could erase entries that a majority has acknowledged. */
    @Test
    void raftLogEntriesAreFsyncedBeforeAppendReturns() {
        WatchedFileSystem files = new WatchedFileSystem();
        try (RaftLogStore logs = new RaftLogStore(files.watched(directory), NodeHost.of(directory))) {
            RaftLog log = log(logs.open(), GROUP);
            for (int index = 1; index <= 3; index++) {
                List<String> unused = files.events();
                assertTrue(log.appendEntry(entry(index, 1, new Random(1))));
                List<String> events = files.events();
                assertTrue(events.stream().anyMatch(event -> event.startsWith("fdatasync")), events::toString);
            }
        }
    }

    /** A leader that tries this was elected by nodes that have lost those entries. */
    @Test
    void appliedRaftLogEntriesCannotBeTruncated() {
        try (Stave store = open()) {
            RaftLog log = log(store, GROUP);
            for (int index = 1; index <= 5; index++) {
                assertTrue(log.appendEntry(entry(index, 1, new Random(1))));
            }
            log.protectApplied(() -> 3);
            assertTrue(log.truncateSuffix(4));
            assertTrue(log.truncateSuffix(3));
            assertFalse(log.truncateSuffix(2));
            assertEquals(3, log.getLastLogIndex());
            assertTrue(log.hasDiverged());
        }
    }

    private static void append(RaftLog log, long from, long to) {
        Random random = new Random(1);
        List<LogEntry> entries = LongStream.rangeClosed(from, to)
                .mapToObj(index -> entry(index, 1, random))
                .toList();
        assertEquals(entries.size(), log.appendEntries(entries));
    }

    private static long count(Stave store) {
        return store.prefix(new byte[0]).count();
    }

    @Test
    void entriesThatAnEarlierReleaseLeftOutsideTheBoundsAreDroppedAtTheStart() {
        try (Stave store = open()) {
            append(log(store, GROUP), 1, 20);
            var unused = store.put(
                    ByteBuffer.allocate(5).putInt(GROUP).put((byte) 'b').array(),
                    ByteBuffer.allocate(16).putLong(5).putLong(10).array());
            var unusedToo = store.delete(
                    ByteBuffer.allocate(5).putInt(GROUP).put((byte) 'c').array());

            assertNotNull(log(store, GROUP).getEntry(5));
            assertEquals(7, count(store), "six entries and the bounds");
        }
    }

    @Test
    void deletedLogLeavesNothingAndSparesOtherGroups() {
        try (Stave store = open()) {
            append(log(store, GROUP + 1), 1, 20);
            long others = count(store);
            RaftLog log = log(store, GROUP);
            append(log, 1, 20);
            log.deleteAll();
            assertEquals(others, count(store));
            assertEquals(0, log(store, GROUP).getLastLogIndex());
        }
    }
}
