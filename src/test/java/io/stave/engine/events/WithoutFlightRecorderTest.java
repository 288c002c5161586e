package io.stave.engine.events;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.ClassPaths;
import io.stave.Stave;
import io.stave.engine.io.ChildJvm;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.agrona.CloseHelper;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that JFR support costs nothing without a recording, and that the JFR module is optional. */
class WithoutFlightRecorderTest {

    @TempDir
    Path directory;

    @Tag("long")
    @Test
    void storeWorksWithoutTheJfrModule() throws Exception {
        assertEquals(List.of("key true false", "key true false"), run("--limit-modules", "java.base,jdk.unsupported"));
    }

    /** Registering them takes a quarter of the time of a process's first open. */
    @Tag("long")
    @Test
    void eventsAreNotRegisteredUntilRecordingStarts() throws Exception {
        Path loaded = directory.resolve("loaded");
        assertEquals(List.of("key true true", "key true true"), run("-Xlog:class+load:file=" + loaded));
        List<String> classes = Files.readAllLines(loaded);
        assertTrue(classes.stream().anyMatch(line -> line.contains(" " + JfrEvents.class.getName() + " ")));
        assertTrue(classes.stream().noneMatch(line -> line.contains(" " + StaveEvent.class.getName() + " ")));
    }

    /** Runs the program and returns its output. */
    private List<String> run(String... flags) throws Exception {
        List<String> command = new ArrayList<>();
        command.add(ChildJvm.thisJava().resolve("bin/java").toString());
        command.addAll(List.of(flags));
        command.add("-cp");
        command.add(ClassPaths.of(Stave.class, WithoutFlightRecorder.class, CloseHelper.class));
        command.add(WithoutFlightRecorder.class.getName());
        command.add(directory.resolve("store").toString());
        ChildJvm.Outcome outcome = ChildJvm.run(command);
        assertEquals("", outcome.err());
        assertEquals(0, outcome.exit());
        return outcome.out().lines().toList();
    }
}
