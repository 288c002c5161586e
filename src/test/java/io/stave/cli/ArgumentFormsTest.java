package io.stave.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the forms that keys, values and times may take as arguments. */
class ArgumentFormsTest {

    @TempDir
    private Path store;

    @BeforeEach
    void create() {
        Stave.open(store).close();
    }

    private CommandResult run(String command) {
        List<Object> words = new ArrayList<>(List.of(command.split(" ", -1)));
        words.add(1, store);
        return CommandResult.of(words.toArray());
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "--key-type=string 0xab12cd v",
                "--value-type=string k 0xab12cd",
                "--space=s --key-type=long raw:0x00 v",
                "--value-type=string,long k raw:0x61"
            })
    void putRefusesBytesThatTheNamedCodecCannotRead(String arguments) {
        assertEquals(2, run("put " + arguments).code());
        assertEquals("", run("scan").out());
    }

    @Test
    void printedStringKeysAreValidArguments() {
        assertEquals(0, run("put --utf8 0xab12cd v").code());
        assertTrue(run("get --key-type=string 0xab12cd").err().contains("pass --utf8"));
        String printed = run("scan --keys --key-type=string").out().strip();
        assertEquals(0, run("put --key-type=string " + printed + " w").code());
        assertEquals("w\n", run("get --utf8 0xab12cd").out());
    }

    @Test
    void emptyKeyOfASpaceCanBeDeleted() {
        assertEquals(0, run("put --space=s  v").code());
        assertEquals(2, run("delete --space=s --prefix=").code());
        assertEquals(2, run("delete ").code());
        assertEquals(0, run("delete --space=s ").code());
    }

    @Test
    void idleTimeTakesAUnitOrSeconds() {
        for (String time : List.of("0", "0s", "1ms")) {
            assertEquals(0, run("changes --idle=" + time).code(), time);
        }
        assertEquals(2, run("changes --idle=1x").code());
    }
}
