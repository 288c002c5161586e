package io.stave.cli.common;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class UserPathTest {

    @ParameterizedTest
    @ValueSource(strings = {"", "~", "~/stave", "$HOME/stave", "${DATA}"})
    void emptyPathAndUnexpandedTildeOrVariableAreRejected(String typed) {
        assertThrows(IllegalArgumentException.class, () -> UserPath.of(typed));
    }

    @ParameterizedTest
    @ValueSource(strings = {".", "./~", "~$report.json", "data", "/srv/a b"})
    void ordinaryPathsAreAcceptedUnchanged(String typed) {
        assertEquals(Path.of(typed), UserPath.of(typed));
    }

    @Test
    void pathInARemedyIsSafeToPaste() {
        Map.of("", ".", "my-store", "my-store", "-x", "./-x", "a (2);b", "\"a (2);b\"", "a$b", "STORE", "a`b`", "STORE")
                .forEach((path, argument) -> assertEquals(argument, UserPath.asArgument(Path.of(path), "STORE")));
    }
}
