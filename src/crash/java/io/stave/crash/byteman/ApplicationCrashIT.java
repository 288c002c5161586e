package io.stave.crash.byteman;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import io.stave.StaveException;
import io.stave.crashtest.CrashTest;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests {@link CrashTest} as an application uses it. */
@Tag("long")
class ApplicationCrashIT extends KitFixture {

    static void pair(Stave store, Consumer<String> done) {
        strings(store).put("a", "1");
        strings(store).put("b", "1");
    }

    private static void bothOrNeither(Stave store, List<String> done) {
        assertEquals(strings(store).get("a"), strings(store).get("b"));
    }

    @Test
    @Tag("proof")
    void soundWorkloadPassesEveryKindOfFaultAndLeavesNothing() throws IOException {
        String sample =
                "after write 7,batch: last,roll: new,seal: before hint,hint: renamed,merge: before commit,close: synced,"
                        + "recovery: planned,create: after,fsync fails: segment,write fails: halfway,snapshot:";
        CrashTest.of((store, done) -> {
                    for (int i = 0; i < 30; i++) {
                        String id = "\u00e9\\n\n" + i;
                        store.transaction(tx -> {
                            tx.on(strings(store)).put(id, "order");
                            tx.on(strings(store)).put(id + "/index", "order");
                            return null;
                        });
                        done.accept(id);
                        System.out.print("no newline");
                    }
                })
                .only(System.getProperty("proof") == null ? sample : "")
                .verify((store, done) -> {
                    done.forEach(id -> assertEquals("order", strings(store).get(id)));
                    assertTrue(Set.of(0L, 2L).contains(store.stats().keys() - 2L * done.size()));
                });

        for (String kind : List.of(
                "after write",
                "batch: last",
                "roll:",
                "seal:",
                "hint:",
                "merge:",
                "close:",
                "recovery:",
                "create:",
                "fsync fails",
                "write fails")) {
            assertFinds("(?m)^" + kind + ".* yes .* ok$", printed);
        }
        assertFinds("snapshot: captured .* NO .* not reached", printed);
        assertNothingIsLeft();
    }

    @Test
    void asynchronousWritesAreKilledToo() {
        CrashTest test = CrashTest.of((store, done) -> {
            CompletableFuture<Long> last = store.putAsync(new byte[] {'a'}, new byte[1]);
            for (int i = 0; i < 5; i++) {
                last = last.thenCompose(version -> store.putAsync(new byte[] {'b'}, new byte[1]));
            }
            last.join();
        });
        assertFinds("FAILED after write 1", failure(test.only("after write 1"), ApplicationCrashIT::bothOrNeither));
    }

    private static void putIgnoringFailure(Stave store, String key) {
        try {
            strings(store).put(key, "1");
        } catch (StaveException e) {
            // The bug.
        }
    }

    @Test
    void failureInsideTheStoreNamesTheWriteThatFailed() {
        CrashTest test = CrashTest.of((store, done) -> {
            // Enough puts that the fault strikes one of them, and not the sync marker or the close after the last.
            for (int i = 0; i < 20; i++) {
                putIgnoringFailure(store, "key " + i);
                done.accept("key " + i);
            }
            strings(store).put("last", "1");
        });
        assertFinds(
                "(?s)FAILED group commit.*the first write that failed began\\s+at [^\n]*putIgnoringFailure",
                failure(
                        test.only("leader throws"),
                        (store, done) -> assertEquals("1", strings(store).get("last"))));
    }

    @Test
    void ruleThatBytemanCannotApplyToTheJdkFailsTheTest() {
        CrashTest test = CrashTest.of(ApplicationCrashIT::pair)
                .jvmOptions("-Dorg.jboss.byteman.skip.override.rules")
                .only("after write 2,write fails: segment");
        assertFinds("Byteman did not transform the classes of JDK", failure(test, ANYTHING));
    }

    @Test
    void ruleForAnApplicationClassFiresAndAStaleOneIsRejected() throws IOException {
        String rule = "RULE mine\nCLASS " + getClass().getSimpleName()
                + "\nMETHOD %s\nAFTER CALL put\nIF TRUE\nDO killJVM()\nENDRULE\n";
        Path script = Files.writeString(directory.resolve("mine.btm"), rule.formatted("pair"));
        CrashTest test = CrashTest.of(ApplicationCrashIT::pair).rules(script).only("mine.btm");
        assertFinds("FAILED mine", failure(test, ApplicationCrashIT::bothOrNeither));

        Files.writeString(script, rule.formatted("renamed"));
        String message = assertThrows(IllegalArgumentException.class, () -> test.verify(ANYTHING))
                .getMessage();
        assertFinds("mine.btm.*matches no code", message);
        assertFalse(message.contains("rules.btm"), message);
    }

    @Test
    void runThatProvesNothingFails() {
        assertFinds(
                "no fault fired", failure(CrashTest.of(ApplicationCrashIT::pair).only("snapshot:"), ANYTHING));
        assertFinds("wrote nothing", failure(CrashTest.of((store, done) -> store.sync()), ANYTHING));
    }

    /** Returns true in the first run only. */
    private static boolean isBaseline(String marker) throws IOException {
        return new File(marker).createNewFile();
    }

    @Test
    void callSiteThatNoFurtherRunReachesFailsTheTest() {
        String marker = directory.resolve("marker").toString();
        CrashTest test = CrashTest.of((store, done) -> {
            strings(store).put("always", "1");
            if (isBaseline(marker)) {
                strings(store).put("once", "1");
            }
        });

        assertFinds(
                "FAILED after write 2\\s+the fault was never injected.*\\s+at .*callSiteThatNo",
                failure(test.only("after write"), ANYTHING));
    }

    @Test
    void callSiteThatIsReachedFromAnotherCallerIsReported() {
        String marker = directory.resolve("marker").toString();
        CrashTest.of((store, done) -> {
                    if (isBaseline(marker)) {
                        putIgnoringFailure(store, "first");
                    } else {
                        putIgnoringFailure(store, "later");
                    }
                })
                .only("after write")
                .verify(ANYTHING);

        assertFinds("^Crash test: .*'after write 1' MISSED its call site", printed);
    }

    @Test
    void workloadThatHangsOrThrowsIsReportedAsThat() {
        assertFinds(
                "(?s)the workload hangs.*thread main",
                failure(
                        CrashTest.of((store, done) -> Thread.currentThread().join())
                                .timeout(Duration.ofSeconds(1)),
                        ANYTHING));
        assertFinds(
                "the workload threw .*NumberFormatException.*oops",
                failure(
                        CrashTest.of((store, done) -> Integer.parseInt(System.getProperty("n")))
                                .jvmOptions("-Dn=oops", "-XX:+UseG1GC"),
                        ANYTHING));
    }

    @Test
    void exitIsReportedWithItsCallerAndOutputIsBounded() throws IOException {
        CrashTest test = CrashTest.of((store, done) -> {
            pair(store, done);
            System.out.print("chatter\n".repeat(300_000));
            System.err.print("chatter\n".repeat(300_000));
            pair(store, done);
            System.exit(0);
        });
        String message = failure(test, ANYTHING);

        assertTrue(Files.size(Path.of(
                        message.substring(message.indexOf(directory.toString())).strip(), "child.log"))
                < 2 << 20);
        assertFinds("exited with 0 before.*\\s+at .*System.exit.*\\s+at .*exitIsReported", message);
        assertFalse(message.contains("HIT") || message.lines().count() > 100, message);
    }

    @Test
    void faultsAreSeenIfTheWorkloadRedirectsItsOutput() {
        CrashTest test = CrashTest.of((store, done) -> {
            System.setOut(new PrintStream(new ByteArrayOutputStream()));
            pair(store, done);
        });
        assertFinds("the check failed", failure(test.only("after write 1"), ApplicationCrashIT::bothOrNeither));
    }

    @Test
    void optionsApplyToTheWorkloadInAnyDirectory() {
        System.setProperty(DIRECTORY, directory.resolve("jdk=17, 100% #1").toString());
        CrashTest.of((store, done) -> store.put(new byte[1], new byte[5000]))
                .options(options -> options.blobThreshold(2000))
                .only("blob: referenced")
                .verify((store, done) -> assertEquals(5000, store.get(new byte[1]).length));
    }

    @Test
    void workloadThatCapturesTheTestIsRejected() {
        CrashTest test = CrashTest.of((store, done) -> done.accept(directory.toString()));
        assertFinds(
                "captures an instance of .*ApplicationCrashIT",
                assertThrows(IllegalArgumentException.class, () -> test.verify(ANYTHING)));
    }
}
