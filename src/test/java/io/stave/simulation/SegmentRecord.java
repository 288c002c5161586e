package io.stave.simulation;

import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.simulation.KeyUniverse.Span;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** A record as its file has it. It applies to the keys from {@code first} to before {@code end}. */
record SegmentRecord(RecordKind kind, int offset, int length, long sequence, boolean continues, int first, int end) {

    /** False for a marker, and for a key outside the universe. */
    boolean hasKeys() {
        return end > first;
    }

    static ByteBuffer content(SimulatedDirectory files, String name) {
        return ByteBuffer.wrap(Disks.read(files, name)).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Parses an intact segment. */
    static List<SegmentRecord> list(KeyUniverse universe, SimulatedDirectory files, String name) {
        ByteBuffer content = content(files, name);
        List<SegmentRecord> records = new ArrayList<>();
        int at = SegmentHeader.LENGTH;
        while (at + RecordFormat.HEADER_LENGTH <= content.limit()
                && RecordFormat.hasValidHeader(content, at)
                && at + RecordFormat.claimedLength(content, at) <= content.limit()) {
            RecordKind kind = RecordFormat.kind(content, at);
            int length = (int) RecordFormat.claimedLength(content, at);
            Span keys = keysOf(universe, content, at, kind);
            long sequence = kind.scope() == RecordKind.Scope.SEGMENT ? 0 : RecordFormat.sequence(content, at);
            boolean continues = (RecordFormat.flags(content, at) & RecordFormat.CONTINUES) != 0;
            records.add(new SegmentRecord(
                    kind, at, length, sequence, continues, keys.first(), Math.max(keys.first(), keys.end())));
            at += length;
        }
        return records;
    }

    private static Span keysOf(KeyUniverse universe, ByteBuffer content, int at, RecordKind kind) {
        if (kind == RecordKind.DROP) {
            Drop drop = Drop.decode(content, at, 0, at);
            return universe.between(drop.range().from(), drop.range().to());
        }
        int from = RecordFormat.keyPosition(content, at);
        byte[] key = Arrays.copyOfRange(content.array(), from, from + RecordFormat.keyLength(content, at));
        return universe.between(key, kind.scope() == RecordKind.Scope.KEY ? Arrays.copyOf(key, key.length + 1) : key);
    }
}
