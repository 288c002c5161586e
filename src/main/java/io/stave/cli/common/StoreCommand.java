package io.stave.cli.common;

import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.RecoveryProgress;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StaveReader;
import io.stave.StoreLockedException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Progress;
import io.stave.cli.terminal.Terminal;
import io.stave.engine.io.FileErrors;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** A command on a store: what all of them have on their command lines, and how they open it. */
public abstract class StoreCommand implements Callable<Integer> {

    /** The description of the parameter that names a segment, and with it its hint. */
    protected static final String SEGMENT =
            "The id of the segment as 'stave info' shows it, or the name of its file or hint. Instead of STORE"
                    + " and SEGMENT you can also give the path of that file.";

    /** The key of what a server writes first into its store. */
    private static final byte[] SERVER = {(byte) 0xFF, 'f', 'o', 'r', 'm'};

    /** Where to write. */
    protected final Terminal terminal;

    @Spec
    private @Nullable CommandSpec spec;

    @Parameters(index = "0", paramLabel = "STORE", description = "The directory of the store.")
    private @Nullable Path store;

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    private boolean help;

    /** Writes to a terminal. */
    protected StoreCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public final Integer call() throws IOException {
        try (Progress progress = new Progress(terminal)) {
            return run(progress);
        }
    }

    /**
     * Does what the command is for.
     *
     * @return the exit code
     */
    protected abstract int run(Progress progress) throws IOException;

    /** The path that was given for the store, whatever is there. */
    protected final Path path() {
        return Objects.requireNonNull(store, "picocli sees to it");
    }

    /**
     * The directory of a store that is there, or in which a file lies that was given; a mistake on the command line if
     * there is none.
     */
    protected final Path store() {
        Path path = path();
        if (StorePaths.isStoreFile(path)) {
            path = StorePaths.directoryOf(path);
        }
        try {
            if (!Files.readAttributes(path, BasicFileAttributes.class).isDirectory()) {
                throw usage(path + " is not a directory");
            }
            if (!StorePaths.isStore(path)) {
                throw usage(StorePaths.notAStore(path));
            }
            return path;
        } catch (NoSuchFileException e) {
            throw usage("there is no " + path + remedy());
        } catch (IOException e) {
            throw new CommandException(ExitCode.FAILED, FileErrors.describe(e));
        }
    }

    private String remedy() {
        return spec != null && spec.findOption("--create") != null ? "; --create makes it" : "";
    }

    /**
     * What was given to name a segment: in words, or by its file in the place of the store; null if it was not named.
     */
    protected final @Nullable String segmentName(@Nullable String given) {
        return given == null && StorePaths.isStoreFile(path()) ? String.valueOf(path().getFileName()) : given;
    }

    /**
     * The file that was given in the place of a store and lies in none, like one that was copied from another machine;
     * null if a store was given, or a file in one.
     *
     * @param given what names a segment, if anything does
     */
    protected final @Nullable Path fileAlone(@Nullable String given) {
        Path path = path();
        return given == null && StorePaths.isStandaloneFile(path) ? path : null;
    }

    /** Fails if a file was given that lies in no store, where that does not do. */
    protected final void refuseFileAlone(@Nullable String given) {
        Path file = fileAlone(given);
        if (file != null) {
            throw usage(file + " is not in a store; this command needs the segments and their MANIFEST");
        }
    }

    /** Opens the store for reading: no lock, no write. */
    protected final ReadOnlyStave openReadOnly(Progress progress) {
        progress.begin("opening " + store());
        return Stave.openReadOnly(store(), Options.defaults().recoveryProgress(telling(progress)));
    }

    /** Opens the store for writing, without merges in the background. */
    protected final Stave openForUpkeep(Progress progress) {
        return open(Options.defaults().createIfMissing(false).mergePolicy(MergePolicy.manual()), progress);
    }

    /** Opens the store for writing, which takes the lock. Commands that were started at the same time take turns. */
    private Stave open(Options options, Progress progress) {
        Path path = options.createIfMissing() ? path() : store();
        try {
            return Turns.await(
                    () -> {
                        progress.begin("opening " + path);
                        return Stave.open(path, options.recoveryProgress(telling(progress)));
                    },
                    () -> progress.begin("waiting for another command on " + path));
        } catch (StoreLockedException e) {
            throw explained(e, path);
        }
    }

    /** The message of the store asks to end the other process, which nobody should do to a server for a backup. */
    static RuntimeException explained(StoreLockedException failure, Path path) {
        try (ReadOnlyStave store = Stave.openReadOnly(path)) {
            return store.get(SERVER) == null
                    ? failure
                    : new CommandException(
                            ExitCode.LOCKED,
                            "a server has this store open, and need not end for that: use curl or redis-cli. "
                                    + "'curl -X POST http://localhost:7379/api/v1/checkpoint' takes a backup");
        } catch (StaveException e) {
            return failure;
        }
    }

    /** Opens the store for writing, to change entries in it. */
    protected final Stave openForEntries(boolean create, Progress progress) {
        Stave store = open(Options.defaults().createIfMissing(create), progress);
        try {
            refuseServer(store);
            return store;
        } catch (RuntimeException e) {
            store.close();
            throw e;
        }
    }

    /** Fails if the store is that of a server: no command finds its keys, and what one puts there no client finds. */
    protected static void refuseServer(StaveReader store) {
        if (store.get(SERVER) != null) {
            throw new CommandException(
                    ExitCode.FAILED,
                    "this is the store of a server, which has a form of its own for keys and values: "
                            + "start 'stave serve', and use curl or redis-cli");
        }
    }

    private static RecoveryProgress telling(Progress progress) {
        return (phase, done, total) -> progress.at(done, total);
    }

    /** A command line that makes no sense, for this reason. */
    protected final RuntimeException usage(String message) {
        return spec == null
                ? new IllegalArgumentException(message)
                : new ParameterException(spec.commandLine(), message);
    }

    /** Reads a key that was typed; null stays null. */
    protected final byte @Nullable [] key(@Nullable String text, ByteForm form) {
        try {
            return text == null ? null : form.parse(text);
        } catch (IllegalArgumentException e) {
            throw usage("the key is not in the form that was chosen: " + text);
        }
    }
}
