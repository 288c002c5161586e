package io.stave.compare;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class PartTest {
    @Test
    void optionsAfterAPartApplyOnlyToIt() {
        assertEquals(
                Map.of(Part.BEYOND_MEMORY, List.of("--rounds=1", "--keys=5M"), Part.SCANS, List.of("--rounds=1")),
                Part.split(List.of("--rounds=1", "beyond-memory", "--keys=5M", "scans")));
    }

    @Test
    void dataThatFitsIntoTheMemoryLimitIsRejected() {
        assertThrows(IllegalArgumentException.class, () -> Part.BEYOND_MEMORY.arguments(List.of("--keys=500k")));
        assertEquals(
                400,
                Part.BEYOND_MEMORY
                        .arguments(List.of("--keys=2M", "--memory=400"))
                        .memoryMebibytes());
    }

    @Test
    void publishedDataIsAtLeastFourTimesTheMemory() {
        Arguments arguments = Part.BEYOND_MEMORY.arguments(List.of());
        assertTrue(arguments.keys().get(0) * arguments.values().get(0) >= 4 * (arguments.memoryMebibytes() << 20));
    }

    @Test
    void workloadOfAnotherPartIsRejected() {
        assertThrows(IllegalArgumentException.class, () -> Part.IN_MEMORY.arguments(List.of("--works=scans")));
    }
}
