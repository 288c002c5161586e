package io.stave.engine.format.compression;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.github.luben.zstd.ZstdDictTrainer;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Objects;
import java.util.Random;
import java.util.zip.DataFormatException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests compression through the staging buffers. */
class DictionaryTest {

    private static final int BUFFER = StagingBuffers.LENGTH;
    private static final int[] LENGTHS = {200, BUFFER + 1, BUFFER - 200, BUFFER, 8 * BUFFER, 300, 1 << 20, 99_999};

    private final Dictionary dictionary = Dictionary.of(text(1000));

    private static byte[] text(int length) {
        Random random = new Random(length);
        byte[] text = new byte[length];
        for (int i = 0; i < length; i++) {
            text[i] = (byte) ('a' + random.nextInt(16));
        }
        return text;
    }

    private byte[] decompress(byte[] frame, int frameLength, int length) throws DataFormatException {
        byte[] value = new byte[length];
        dictionary.decompress(Arrays.copyOf(frame, frameLength), 0, frameLength, value);
        return value;
    }

    @Test
    void shortAndStreamedValuesShareContexts() throws DataFormatException {
        try (ValueCompressor compressor = dictionary.newCompressor()) {
            for (int length : LENGTHS) {
                ByteBuffer frame = Objects.requireNonNull(compressor.compress(text(length)));
                assertArrayEquals(text(length), decompress(frame.array(), frame.limit(), length));
            }
        }
    }

    @Test
    void invalidFrameIsRejectedAndDoesNotAffectTheNext() throws DataFormatException {
        try (ValueCompressor compressor = dictionary.newCompressor()) {
            for (int length : LENGTHS) {
                ByteBuffer frame = Objects.requireNonNull(compressor.compress(text(length)));
                for (int error : new int[] {1, -1}) {
                    assertThrows(
                            DataFormatException.class, () -> decompress(frame.array(), frame.limit(), length + error));
                    assertThrows(
                            DataFormatException.class, () -> decompress(frame.array(), frame.limit() + error, length));
                }
                assertArrayEquals(text(length), decompress(frame.array(), frame.limit(), length));
            }
        }
    }

    /** The symptoms depend on the collector's timing, so this checks the causes. */
    @Tag("checks")
    @Test
    void zstdNeitherPinsValuesNorAllocatesDirectBuffers() {
        noClasses()
                .should()
                .callMethodWhere(describe(
                        "zstd-jni receives an array",
                        call -> call.getTargetOwner().getPackageName().startsWith("com.github.luben")
                                && call.getTarget().getRawParameterTypes().stream()
                                        .anyMatch(type -> type.isEquivalentTo(byte[].class))))
                .orShould()
                .dependOnClassesThat()
                .belongToAnyOf(ZstdDictTrainer.class)
                .check(new ClassFileImporter()
                        .withImportOption(location -> !location.contains("DictionaryTest"))
                        .importPackagesOf(Dictionary.class));
    }
}
