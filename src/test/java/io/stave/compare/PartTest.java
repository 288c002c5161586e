package io.stave.compare;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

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
        assertThrows(IllegalArgumentException.class, () -> Part.BEYOND_MEMORY.arguments(List.of("--keys=2M")));
        assertEquals(
                400,
                Part.BEYOND_MEMORY
                        .arguments(List.of("--keys=2M", "--memory=400"))
                        .memoryMebibytes());
    }

    @Test
    void workloadOfAnotherPartIsRejected() {
        assertThrows(IllegalArgumentException.class, () -> Part.IN_MEMORY.arguments(List.of("--works=scans")));
    }
}
