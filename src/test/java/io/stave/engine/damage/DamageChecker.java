package io.stave.engine.damage;

import static io.stave.engine.support.TestSettings.INLINE;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.ReadOnlyStave;
import io.stave.RecoveryReport;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreIOException;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.format.image.TableFile;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Operation;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.model.ModelValue;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Opens a corrupted store and checks the outcome (I4, I5, I6, I10). Either the open fails with a typed exception that
 * names the file and changes nothing, or the store shows one of its past states that is not provably stale. Only keys
 * with corrupt records may be missing, and each must be reported.
 */
final class DamageChecker {

    private static final Set<String> LOCK_FILES = Set.of("LOCK", "OWNER");

    /** Heap allocation limit for opening these small stores; catches an open that trusts an unverified length. */
    private static final long MAX_HEAP_BYTES = 64L << 20;

    /** The outcome of opening a damaged store. */
    enum Verdict {
        REFUSED,
        CUT,
        KEYS_DAMAGED,
        AS_BEFORE
    }

    private final DamagedStore store;
    private final StoreImage image;
    private final Set<String> touched;
    private final int oldest;

    DamageChecker(DamagedStore store) {
        this.store = store;
        this.image = store.image();
        this.touched = store.touched();
        this.oldest = store.rolledBack() ? 0 : image.log().provenSynced(image, store.files());
    }

    /** Opens the store read-only, with no writer running. That fsyncs what it exposes but must modify nothing. */
    Verdict read() {
        SimulatedDirectory disk = store.disk();
        Verdict verdict;
        try (ReadOnlyStave open = ReadOnlyEngine.open(guarded(disk), StoreImageBuilder.OPTIONS, INLINE)) {
            ObservedState observed = ObservedState.of(open, image.keys());
            verdict = verdict(state(observed), observed);
            require(observed.isInOrder(open), "a range shows something else than the gets");
        } catch (StaveException e) {
            checkRefusal(e);
            verdict = Verdict.REFUSED;
        }
        require(
                disk.log().stream().allMatch(operation -> operation.kind() == Operation.Kind.FORCE),
                "a reader wrote: " + disk.log());
        require(disk.leaks().isEmpty(), "not given back: " + disk.leaks());
        return verdict;
    }

    /** Whether the keydir image may let the store open although a segment and its hint are both damaged. */
    boolean mayFailAfterOpen() {
        return !image.files(".table").isEmpty()
                && image.files(".hint").stream()
                        .anyMatch(hint -> touched.contains(hint) && touched.contains(hint.replace(".hint", ".seg")));
    }

    /** Reads such a store. The damage may surface in a get or in the keydir load, but never as a wrong value. */
    void readDuringLoad() {
        SimulatedDirectory disk = store.disk();
        try (Stave open = Engine.open(guarded(disk), StoreImageBuilder.OPTIONS, INLINE)) {
            ObservedState observed = ObservedState.of(open, image.keys());
            if (touched.stream().anyMatch(TableFile::isName)) {
                // Without its table, a lookup cannot prove that a key is absent either.
                observed.damaged().keySet().retainAll(image.contents().keySet());
            }
            checkCut(state(observed), open.recoveryReport());
            int unused = state(ObservedState.of(open, image.keys()));
        } catch (StaveException e) {
            checkRefusal(e);
        }
        require(disk.leaks().isEmpty(), "not released: " + disk.leaks());
    }

    /** Damage to a table costs only that table (I17). */
    private void checkIntactTablesAreUsed(RecoveryReport report) {
        if (touched.stream().noneMatch(this::isEssential) && !touched.containsAll(image.files(".table"))) {
            require(report.keydirRestored(), "the keydir image was not used: " + report);
            require(
                    report.keydirRejected() == null || touched.stream().anyMatch(TableFile::isName),
                    "an intact table was rejected: " + report);
        }
    }

    /**
     * Opens the store for writing.
     *
     * @param keepUsing whether to keep using a store that opened, or to undo the damage of one that was rejected
     */
    Verdict write(boolean keepUsing) {
        SimulatedDirectory disk = store.disk();
        long before = AllocationMeter.allocated();
        ObservedState observed;
        int state;
        try (Stave open = Engine.open(guarded(disk), StoreImageBuilder.OPTIONS, INLINE)) {
            require(
                    AllocationMeter.allocated() - before < MAX_HEAP_BYTES,
                    "it took " + (AllocationMeter.allocated() - before) + " bytes of heap");
            observed = ObservedState.of(open, image.keys());
            state = state(observed);
            checkCut(state, open.recoveryReport());
            checkIntactTablesAreUsed(open.recoveryReport());
            if (keepUsing) {
                require(
                        observed.held().equals(ObservedState.walk(open, image.keys())),
                        "a walk shows something else than the gets");
                require(observed.isInOrder(open), "a range shows something else than the gets");
                continueWriting(open, observed);
            }
        } catch (StaveException e) {
            checkRefusal(e);
            checkUnchanged(disk);
            if (keepUsing) {
                checkRestored(disk);
            }
            return Verdict.REFUSED;
        }
        require(disk.leaks().isEmpty(), "not given back: " + disk.leaks());
        if (keepUsing) {
            checkReopened(disk, observed);
        }
        return verdict(state, observed);
    }

    /** Opens the store on the real file system, both read-only and for writing. */
    Verdict real(Path path) throws IOException {
        Map<String, byte[]> before = contents(path);
        Verdict verdict;
        try (ReadOnlyStave open = Stave.openReadOnly(path, StoreImageBuilder.OPTIONS)) {
            ObservedState observed = ObservedState.of(open, image.keys());
            verdict = verdict(state(observed), observed);
        } catch (StaveException e) {
            checkRefusal(e);
            verdict = Verdict.REFUSED;
        }
        require(same(before, contents(path)), "a reader has changed " + path);
        try (Stave open = Stave.open(path, StoreImageBuilder.OPTIONS)) {
            ObservedState observed = ObservedState.of(open, image.keys());
            int state = state(observed);
            checkCut(state, open.recoveryReport());
            return verdict(state, observed);
        } catch (StaveException e) {
            checkRefusal(e);
            require(same(before, contents(path)), "changed though it was refused: " + path);
            return Verdict.REFUSED;
        }
    }

    private static Map<String, byte[]> contents(Path path) throws IOException {
        Map<String, byte[]> contents = new TreeMap<>();
        try (DirectoryStream<Path> files = Files.newDirectoryStream(path)) {
            for (Path file : files) {
                String name = file.getFileName().toString();
                if (!LOCK_FILES.contains(name)) {
                    contents.put(name, Files.readAllBytes(file));
                }
            }
        }
        return contents;
    }

    private static boolean same(Map<String, byte[]> one, Map<String, byte[]> other) {
        return one.keySet().equals(other.keySet())
                && one.entrySet().stream().allMatch(e -> Arrays.equals(e.getValue(), other.get(e.getKey())));
    }

    private Verdict verdict(int state, ObservedState observed) {
        if (!observed.damaged().isEmpty()) {
            return Verdict.KEYS_DAMAGED;
        }
        return state < image.states().size() - 1 ? Verdict.CUT : Verdict.AS_BEFORE;
    }

    /** Makes the unreadable files fail with I/O errors. */
    StoreDirectory guarded(SimulatedDirectory disk) {
        if (store.unreadable().isEmpty()) {
            return disk;
        }
        GateDirectory guarded = new GateDirectory(disk);
        guarded.rule((act, name, position, length) -> {
            if ((act == FileOp.OPEN || act == FileOp.READ || act == FileOp.MAP)
                    && store.unreadable().contains(name)) {
                throw new AccessDeniedException(name);
            }
        });
        return guarded;
    }

    /** Returns the newest state that matches the observation, and fails if there is none. */
    private int state(ObservedState observed) {
        require(!touched.contains("MANIFEST") || store.rolledBack(), "a MANIFEST is believed that is not the store's");
        observed.damaged().forEach((key, e) -> {
            if (e instanceof CorruptionException corruption) {
                checkNames(corruption);
                // A value restored by an older MANIFEST may be in a file that has since been deleted.
                require(
                        touched.contains(corruption.file())
                                || (store.rolledBack() && corruption.actual().equals("no file")),
                        "key " + key + " is said to be damaged in a file that is sound: " + e);
            } else {
                checkNewerOrUnreadable(e);
            }
        });
        for (int state = image.states().size() - 1; state >= oldest; state--) {
            if (observed.isOf(image.states().get(state))) {
                return state;
            }
        }
        throw new AssertionError("the contents match no state from " + oldest + " onward: " + observed
                + "\nthe final state is " + image.contents());
    }

    private void checkCut(int state, RecoveryReport report) {
        boolean cut = state < image.states().size() - 1;
        boolean told = !report.cuts().isEmpty();
        require(
                !cut || told || store.rolledBack() || image.log().endsBefore(state + 1, store.files()),
                "writes after state " + state + " are gone, and the report does not say so: " + report);
    }

    private void checkRefusal(StaveException e) {
        if (e instanceof CorruptionException corruption) {
            checkNames(corruption);
        } else {
            checkNewerOrUnreadable(e);
        }
        require(touched.stream().anyMatch(this::isEssential), "refused though nothing that matters was touched: " + e);
        if (touched.size() == 1 && !touched.contains("MANIFEST")) {
            String only = touched.iterator().next();
            require(String.valueOf(e.getMessage()).contains(only), "it names another file: " + e);
        }
    }

    private void checkNewerOrUnreadable(StaveException e) {
        if (e instanceof FormatVersionException newer) {
            require(touched.contains(newer.file()) && newer.found() == 9, "refused for another reason: " + e);
            return;
        }
        require(e instanceof StoreIOException, "refused with " + e);
        String message = String.valueOf(e.getMessage());
        // A reader assumes that a missing blob was just deleted by a writer.
        boolean gone = message.contains(".blob is gone")
                && (store.rolledBack()
                        || touched.stream()
                                .anyMatch(file ->
                                        message.contains(file) && !store.files().containsKey(file)));
        require(
                gone || store.unreadable().stream().anyMatch(message::contains),
                "an I/O error where there is none: " + e);
    }

    /**
     * Whether the file is essential to the store, or is a foreign segment, blob or upload, which shows that files are
     * misplaced.
     */
    private boolean isEssential(String file) {
        return file.equals("MANIFEST")
                || image.listed().contains(file)
                || (file.matches(".*\\.(seg|blob|upload)") && store.files().containsKey(file));
    }

    private void checkNames(CorruptionException e) {
        String message = String.valueOf(e.getMessage());
        require(
                !e.file().isEmpty()
                        && e.offset() >= 0
                        && !e.expected().isEmpty()
                        && !e.actual().isEmpty()
                        && !e.expected().equals(e.actual())
                        && message.contains(e.file())
                        && message.contains(e.expected())
                        && message.contains(e.actual()),
                "it does not say what is wrong: " + e);
    }

    private void checkUnchanged(SimulatedDirectory disk) {
        for (Operation operation : disk.log()) {
            require(LOCK_FILES.contains(operation.name()), "done to a store that was refused: " + operation);
        }
        require(disk.leaks().isEmpty(), "not given back: " + disk.leaks());
    }

    /** Checks that all data is back once the original bytes are restored. */
    private void checkRestored(SimulatedDirectory refused) {
        SimulatedDirectory disk = refused.afterCrash(CrashState.everything());
        for (String file : store.files().keySet()) {
            if (touched.contains(file) && !image.files().containsKey(file)) {
                remove(disk, file);
            }
        }
        image.files().forEach((file, bytes) -> {
            if (touched.contains(file)) {
                disk.damage(file, bytes);
            }
        });
        try (Stave open = Engine.open(disk, StoreImageBuilder.OPTIONS, INLINE)) {
            ObservedState observed = ObservedState.of(open, image.keys());
            require(observed.held().equals(image.contents()), "it was mended and shows " + observed);
        }
    }

    private static void remove(SimulatedDirectory disk, String file) {
        try {
            disk.delete(file);
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    /**
     * Checks that a merge loses nothing and leaves damaged records in place, and that writes succeed and replace
     * damaged values.
     */
    private void continueWriting(Stave open, ObservedState observed) {
        open.merge();
        requireSame(observed, ObservedState.of(open, image.keys()), "after a merge");
        long newest = image.contents().values().stream()
                .mapToLong(ModelValue::version)
                .max()
                .orElse(0);
        for (int key : observed.damaged().keySet()) {
            long version = open.put(StoreImageBuilder.key(key), new byte[] {1, 2, 3});
            require(version > newest || store.rolledBack(), "version " + version + " was given before");
        }
    }

    private void checkReopened(SimulatedDirectory disk, ObservedState before) {
        Map<Integer, ModelValue> expected = new TreeMap<>(before.held());
        try (Stave open = Engine.open(disk.afterCrash(CrashState.everything()), StoreImageBuilder.OPTIONS, INLINE)) {
            ObservedState after = ObservedState.of(open, image.keys());
            require(after.damaged().isEmpty(), "still damaged after it was put anew: " + after);
            Set<Integer> anew = new HashSet<>(before.damaged().keySet());
            after.held().forEach((key, held) -> {
                if (!anew.contains(key)) {
                    require(held.equals(expected.remove(key)), "key " + key + " has changed into " + held);
                } else {
                    require(held.value().length == 3, "key " + key + " has changed into " + held);
                }
            });
            require(expected.isEmpty(), "lost after a merge and a reopen: " + expected);
        }
        require(disk.leaks().isEmpty(), "not given back: " + disk.leaks());
    }

    private static void requireSame(ObservedState before, ObservedState after, String when) {
        require(
                before.held().equals(after.held())
                        && before.damaged().keySet().equals(after.damaged().keySet()),
                when + " it shows " + after + " and before " + before);
    }

    private static void require(boolean holds, String what) {
        if (!holds) {
            throw new AssertionError(what);
        }
    }
}
