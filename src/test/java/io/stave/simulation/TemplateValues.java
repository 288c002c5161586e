package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stats;
import io.stave.WriteOptions;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Random;
import java.util.function.IntUnaryOperator;
import java.util.stream.Stream;

/** Only a dictionary can compress these values, each of which is a random template and a few bytes of its own. */
final class TemplateValues {

    static final int TEMPLATE_LENGTH = 240;
    static final int VALUE_LENGTH = TEMPLATE_LENGTH + Long.BYTES;

    final byte[][] templates = new byte[4][TEMPLATE_LENGTH];

    private final Simulation run;
    private final SideStore side;
    private final Random random;

    TemplateValues(Simulation run, SideStore side, Random random) {
        this.run = run;
        this.side = side;
        this.random = random;
        Stream.of(templates).forEach(random::nextBytes);
    }

    void put(int first, int end, IntUnaryOperator template) {
        for (int key = first; key < end; key++) {
            byte[] value = Arrays.copyOf(templates[template.applyAsInt(key)], VALUE_LENGTH);
            ByteBuffer.wrap(value).putLong(TEMPLATE_LENGTH, random.nextLong());
            side.put(key, value, WriteOptions.defaults());
        }
    }

    void assertCompressedTo(double share) {
        Stats stats = side.stats();
        assertTrue(stats.space().liveBytes() < share * stats.keys() * VALUE_LENGTH, stats.segments()::toString);
    }

    long dictionaries() {
        return side.records(side.files).stream()
                .filter(record -> record.kind() == RecordKind.DICTIONARY
                        && record.record().length() > RecordFormat.HEADER_LENGTH)
                .map(record -> SegmentRecord.content(side.files, record.file())
                        .slice(
                                record.record().offset() + RecordFormat.HEADER_LENGTH,
                                record.record().length() - RecordFormat.HEADER_LENGTH))
                .distinct()
                .count();
    }

    void assertErased(int template) {
        run.idle(Duration.ofSeconds(2));
        byte[] piece = Arrays.copyOfRange(templates[template], 100, 120);
        Disks.list(side.files, "")
                .forEach(name -> assertEquals(-1, Disks.indexOf(side.files, name, piece), "deleted data in " + name));
    }
}
