package io.stave.engine.format.hint;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.io.FileHeader;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;
import net.jqwik.api.Tuple;

/** Property tests: a hint returns either all its entries or none, and any defect causes a {@link BadHintException}. */
class HintProperties {

    private static final String NAME = HintFile.name(HintEntry.SEGMENT);

    @Provide
    Arbitrary<List<HintEntry>> entries() {
        return entry(40).list().ofMaxSize(12);
    }

    @Provide
    Arbitrary<List<HintEntry>> longEntries() {
        return entry(65_535).list().ofMaxSize(12);
    }

    private static Arbitrary<HintEntry> entry(int maxKey) {
        return Combinators.combine(
                        Arbitraries.of(1, 2, 3),
                        Arbitraries.of(0, 1),
                        Arbitraries.longs().between(1, Long.MAX_VALUE),
                        Arbitraries.integers().between(64, 1 << 29),
                        Arbitraries.integers().between(0, 1 << 24),
                        Arbitraries.longs(),
                        Arbitraries.frequencyOf(
                                Tuple.of(4, key(1, 20)), Tuple.of(1, key(Math.max(1, maxKey - 100), maxKey))))
                .as((kind, flags, sequence, offset, valueLength, expiry, key) -> {
                    int kept = kind == 2 ? 0 : flags;
                    return new HintEntry(
                            kind, kept, sequence, offset, 20 + key.length() + valueLength, kept == 0 ? 0 : expiry, key);
                });
    }

    private static Arbitrary<String> key(int min, int max) {
        return Arbitraries.strings()
                .withCharRange('\0', '\u00FF')
                .ofMinLength(min)
                .ofMaxLength(max);
    }

    @Property(tries = 300)
    void hintEntriesRoundTrip(@ForAll("entries") List<HintEntry> entries) throws Exception {
        assertRoundTrip(entries);
    }

    @Tag("long")
    @Property(tries = 30)
    void maximumLengthKeysRoundTrip(@ForAll("longEntries") List<HintEntry> entries) throws Exception {
        assertRoundTrip(entries);
    }

    private static void assertRoundTrip(List<HintEntry> entries) throws Exception {
        SimulatedDirectory directory = new SimulatedDirectory();
        HintEntry.write(directory, entries);
        assertEquals(sorted(entries), HintEntry.read(directory));
        assertEquals(List.of(NAME), directory.list());
        try (HintReader reader = HintEntry.open(directory)) {
            assertEquals(entries.size(), reader.entries());
            KeyFilter filter = reader.filter();
            entries.forEach(entry -> assertTrue(filter.mayContain(entry.fingerprint())));
        }
        assertEquals(List.of(), directory.leaks());
    }

    private static List<HintEntry> sorted(List<HintEntry> entries) {
        return entries.stream().sorted(Comparator.comparing(HintEntry::key)).toList();
    }

    @Tag("long")
    @Property(tries = 15)
    void everyBitFlipIsDetectedBeforeAnyEntryIsReturned(@ForAll("entries") List<HintEntry> entries) throws Exception {
        SimulatedDirectory directory = new SimulatedDirectory();
        HintEntry.write(directory, entries);
        byte[] bytes = directory.content(NAME);
        for (int bit = 0; bit < 8 * bytes.length; bit++) {
            bytes[bit >> 3] ^= (byte) (1 << (bit & 7));
            directory.damage(NAME, bytes);
            assertRejected(directory, entries, "bit " + bit);
            bytes[bit >> 3] ^= (byte) (1 << (bit & 7));
        }
        assertEquals(List.of(), directory.leaks());
    }

    @Property(tries = 15)
    void wrongFileLengthIsDetectedBeforeAnyEntryIsReturned(@ForAll("entries") List<HintEntry> entries)
            throws Exception {
        SimulatedDirectory directory = new SimulatedDirectory();
        HintEntry.write(directory, entries);
        byte[] bytes = directory.content(NAME);
        for (int length = 0; length < bytes.length + 50; length++) {
            if (length != bytes.length) {
                directory.damage(NAME, Arrays.copyOf(bytes, length));
                assertRejected(directory, entries, length + " bytes");
            }
        }
        assertEquals(List.of(), directory.leaks());
    }

    /**
     * Entries, index and filter are verified separately. Each must be correct or rejected, and at least one rejected.
     */
    private static void assertRejected(SimulatedDirectory directory, List<HintEntry> entries, String what) {
        List<HintEntry> seen = new ArrayList<>();
        boolean refused = false;
        try {
            HintEntry.readInto(directory, seen);
            assertEquals(sorted(entries), seen, what);
        } catch (BadHintException e) {
            refused = true;
            assertEquals(List.of(), seen, what);
            assertTrue(e.getMessage().startsWith(NAME), e.getMessage());
        }
        try (HintReader reader = HintEntry.open(directory)) {
            KeyFilter filter = reader.filter();
            entries.forEach(entry -> assertTrue(filter.mayContain(entry.fingerprint()), what));
        } catch (BadHintException e) {
            refused = true;
        }
        try (HintReader reader = HintEntry.open(directory)) {
            assertEquals(entries.isEmpty() ? 0 : 1, reader.index().runs());
        } catch (BadHintException e) {
            refused = true;
        }
        assertTrue(refused, what + " was not detected");
    }

    @Example
    void hintWithWrongSegmentLengthOrDigestIsRejected() throws Exception {
        SimulatedDirectory directory = new SimulatedDirectory();
        HintEntry.write(directory, List.of());
        StoreId store = HintEntry.STORE;
        long length = HintEntry.SEGMENT_LENGTH;
        HintReader.open(directory, store, 7, length, HintEntry.DIGEST).close();
        refused(directory, store, 7, length + 1, HintEntry.DIGEST);
        refused(directory, store, 7, length, HintEntry.DIGEST + 1);
        refused(directory, new StoreId(1, 1), 7, length, HintEntry.DIGEST);
        directory.damage(HintFile.name(8), directory.content(NAME));
        refused(directory, store, 8, length, HintEntry.DIGEST);
        refused(directory, store, 9, length, HintEntry.DIGEST);
        assertEquals(List.of(), directory.leaks());
    }

    private static void refused(SimulatedDirectory directory, StoreId store, long id, long length, long digest) {
        assertThrows(BadHintException.class, () -> HintReader.open(directory, store, id, length, digest));
    }

    @Example
    void hintOfNewerFormatVersionIsTreatedAsInvalid() throws Exception {
        SimulatedDirectory directory = new SimulatedDirectory();
        HintEntry.write(directory, List.of());
        byte[] bytes = directory.content(NAME);
        ByteBuffer header = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
        header.putInt(8, HintFormat.NEWEST_VERSION + 1);
        FileHeader.writeChecksum(header);
        directory.damage(NAME, bytes);
        BadHintException e = assertThrows(BadHintException.class, () -> HintEntry.open(directory));
        assertTrue(e.getMessage().contains("version " + (HintFormat.NEWEST_VERSION + 1)), e.getMessage());
    }

    /** One invalid block with a valid checksum invalidates the whole hint. */
    @Example
    void malformedHintWithValidChecksumIsRejected() throws Exception {
        HintEntry entry = new HintEntry(1, 0, 5, 64, 100, 0, "key");
        int payload = FileHeader.LENGTH + 8;
        for (int[] change : new int[][] {
            {payload + 7, 0x80}, // a negative sequence
            {payload + 8, 63}, // an offset inside the header
            {payload + 11, 0x80}, // an offset past the segment's end
            {payload + 12, 3}, // a record that is no longer than its key
            {payload + 15, 0x7F}, // a record that extends past the segment
            {payload + 16, 0}, // no key
            {payload + 16, 2}, // a key that ends before the block does
            {payload + 16, 4}, // a key that extends past the block
            {payload + 18, 0}, // an unknown kind
            {payload + 18, 4}, // another one
            {payload + 19, 2}, // an unknown flag
            {payload - 4, 0}, // no entries
            {payload - 4, 2}, // too many
        }) {
            SimulatedDirectory directory = new SimulatedDirectory();
            HintEntry.write(directory, List.of(entry));
            byte[] bytes = directory.content(NAME);
            bytes[change[0]] = (byte) change[1];
            ByteBuffer file = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
            int covered = 8 + file.getInt(FileHeader.LENGTH);
            long mask = io.stave.engine.io.ChecksumMask.at(
                    HintFormat.blockSeed(HintEntry.STORE, HintEntry.SEGMENT), FileHeader.LENGTH);
            file.putInt(
                    FileHeader.LENGTH + covered, HintFormat.checksum(file, FileHeader.LENGTH, covered) ^ (int) mask);
            directory.damage(NAME, bytes);
            List<HintEntry> seen = new ArrayList<>();
            String what = change[1] + " at " + (change[0] - payload);
            assertThrows(BadHintException.class, () -> HintEntry.readInto(directory, seen), what);
            assertEquals(List.of(), seen, what);
        }
    }

    @Example
    void hintBlockAtWrongOffsetFailsItsChecksum() throws Exception {
        SimulatedDirectory directory = new SimulatedDirectory();
        // Two blocks of equal length: each key fills one.
        HintEntry.write(
                directory,
                List.of(
                        new HintEntry(1, 0, 5, 64, 70_000, 0, "a".repeat(65_535)),
                        new HintEntry(1, 0, 6, 80_000, 70_000, 0, "b".repeat(65_535))));
        byte[] bytes = directory.content(NAME);
        int block = 8 + 20 + 65_535 + 4;
        byte[] first = Arrays.copyOfRange(bytes, 64, 64 + block);
        System.arraycopy(bytes, 64 + block, bytes, 64, block);
        System.arraycopy(first, 0, bytes, 64 + block, block);
        directory.damage(NAME, bytes);
        assertThrows(BadHintException.class, () -> HintEntry.read(directory));
    }

    /**
     * If a hint is truncated after a block or index as long as its filter, that part has a valid checksum but must not
     * pass as the filter.
     */
    @Example
    void otherHintBlocksAreNotMistakenForTheBloomFilter() throws Exception {
        for (String key : List.of("four", "sixsix")) {
            SimulatedDirectory directory = new SimulatedDirectory();
            HintEntry.write(directory, List.of(new HintEntry(1, 0, 5, 64, 100, 0, key)));
            byte[] bytes = directory.content(NAME);
            int filter = 32 + 4;
            int block = 8 + 20 + key.length() + 4;
            int index = 4 + 2 * (6 + key.length()) + 8;
            assertEquals(FileHeader.LENGTH + block + index + filter, bytes.length);
            assertTrue(block == filter || index == filter);
            for (int end : new int[] {bytes.length - filter, bytes.length - filter - index}) {
                directory.damage(NAME, Arrays.copyOf(bytes, end));
                assertThrows(BadHintException.class, () -> {
                    try (HintReader reader = HintEntry.open(directory)) {
                        KeyFilter unused = reader.filter();
                    }
                });
            }
        }
    }

    @Example
    void bloomFilterHasNoFalseNegativesAndFewFalsePositives() throws Exception {
        int keys = 20_000;
        List<HintEntry> entries = new ArrayList<>();
        for (int i = 0; i < keys; i++) {
            entries.add(new HintEntry(1, 0, i + 1L, 64 + i, 100, 0, "key-" + i));
        }
        SimulatedDirectory directory = new SimulatedDirectory();
        HintEntry.write(directory, entries);
        try (HintReader reader = HintEntry.open(directory)) {
            KeyFilter filter = reader.filter();
            assertTrue(filter.length() * 8L <= 12L * keys + 256, filter.length() + " bytes for " + keys + " keys");
            entries.forEach(entry -> assertTrue(filter.mayContain(entry.fingerprint())));
            int wrong = 0;
            for (int i = 0; i < keys; i++) {
                wrong += filter.mayContain(new HintEntry(1, 0, 1, 64, 100, 0, "other-" + i).fingerprint()) ? 1 : 0;
            }
            assertTrue(wrong < keys / 100, wrong + " of " + keys + " absent keys are false positives");
        }
    }

    @Example
    void undersizedBloomFilterHasNoFalseNegatives() throws IOException, BadHintException {
        SimulatedDirectory directory = new SimulatedDirectory();
        List<HintEntry> entries = new ArrayList<>();
        try (HintWriter writer = HintWriter.create(
                directory, HintEntry.STORE, HintEntry.SEGMENT, HintEntry.SEGMENT_LENGTH, HintEntry.DIGEST, false, 0)) {
            for (int i = 0; i < 1000; i++) {
                entries.add(new HintEntry(2, 0, i + 1L, 64 + i, 100, 0, "key-" + i));
                entries.get(i).addTo(writer);
            }
            writer.finish();
        }
        assertEquals(sorted(entries), HintEntry.read(directory));
        try (HintReader reader = HintEntry.open(directory)) {
            KeyFilter filter = reader.filter();
            entries.forEach(entry -> assertTrue(filter.mayContain(entry.fingerprint())));
        }
    }

    @Example
    void bloomFilterOfEmptySegmentMatchesNothing() throws Exception {
        SimulatedDirectory directory = new SimulatedDirectory();
        HintEntry.write(directory, List.of());
        try (HintReader reader = HintEntry.open(directory)) {
            KeyFilter filter = reader.filter();
            for (long fingerprint = -100; fingerprint < 100; fingerprint++) {
                assertFalse(filter.mayContain(fingerprint << 40));
            }
        }
    }

    @Example
    void hintWriterRejectsInvalidEntries() throws IOException {
        SimulatedDirectory directory = new SimulatedDirectory();
        try (HintWriter writer = HintWriter.create(directory, HintEntry.STORE, 7, 1000, 1, false, 1)) {
            for (HintEntry entry : List.of(
                    new HintEntry(0, 0, 1, 64, 100, 0, "k"),
                    new HintEntry(4, 0, 1, 64, 100, 0, "k"),
                    new HintEntry(1, 0, 0, 64, 100, 0, "k"),
                    new HintEntry(1, 0, 1, 63, 100, 0, "k"),
                    new HintEntry(1, 0, 1, 64, 1, 0, "k"),
                    new HintEntry(1, 0, 1, 901, 100, 0, "k"),
                    new HintEntry(1, 0, 1, 64, 100, 0, ""))) {
                assertThrows(IllegalArgumentException.class, () -> entry.addTo(writer), entry.toString());
            }
        }
        assertEquals(List.of(), directory.list(), "an unfinished writer leaves no file");
    }
}
