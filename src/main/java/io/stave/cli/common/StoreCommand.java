package io.stave.cli.common;

import io.stave.CorruptionException;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.RecoveryProgress;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StaveReader;
import io.stave.StoreLockedException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.engine.common.Failures;
import io.stave.engine.common.UnloggedDamage;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.FileErrors;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Base class for commands that operate on a store: common parameters, and the ways to open it. */
public abstract class StoreCommand implements Callable<Integer> {

    /** Help text for the parameter that identifies a segment or its hint. */
    protected static final String SEGMENT =
            "The id of the segment as 'stave info' shows it, or the name of its file or hint. Instead of STORE"
                    + " and SEGMENT you can also give the path of that file.";

    /** The first key that a server writes to its store. */
    private static final byte[] SERVER_MARKER_KEY = {(byte) 0xFF, 'f', 'o', 'r', 'm'};

    protected final Terminal terminal;

    @Spec
    private @Nullable CommandSpec spec;

    @Parameters(index = "0", paramLabel = "STORE", description = "The directory of the store.")
    private @Nullable Path store;

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    @SuppressWarnings("UnusedVariable") // declares the option to picocli
    private boolean help;

    protected StoreCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public final Integer call() throws IOException {
        try (ProgressReporter progress = new ProgressReporter(terminal)) {
            return run(progress);
        }
    }

    /**
     * Runs the command.
     *
     * @return the exit code
     */
    protected abstract int run(ProgressReporter progress) throws IOException;

    /** Returns the STORE argument without validating it. */
    protected final Path path() {
        return Objects.requireNonNull(store, "set by picocli");
    }

    /**
     * Returns the store directory, or its parent if STORE names a store file. Throws a usage error if there is no such
     * store.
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
            throw usage(path + " does not exist" + createHint());
        } catch (IOException e) {
            throw new CommandException(ExitCode.FAILED, FileErrors.describe(e));
        }
    }

    private String createHint() {
        return spec != null && spec.findOption("--create") != null ? "; use --create to create it" : "";
    }

    /** Returns the segment named by the SEGMENT argument or by a file given as STORE, or null if there is none. */
    protected final @Nullable String segmentName(@Nullable String given) {
        return given == null && StorePaths.isStoreFile(path()) ? String.valueOf(path().getFileName()) : given;
    }

    /**
     * Returns the file given as STORE if it is not part of a store (a file copied from another machine, for example),
     * or null.
     *
     * @param given the SEGMENT argument, if any
     */
    protected final @Nullable Path standaloneFile(@Nullable String given) {
        Path path = path();
        return given == null && StorePaths.isStandaloneFile(path) ? path : null;
    }

    /** Throws a usage error if STORE is a standalone file. */
    protected final void rejectStandaloneFile(@Nullable String given) {
        Path file = standaloneFile(given);
        if (file != null) {
            throw usage(file + " is not in a store; this command needs the segments and their MANIFEST");
        }
    }

    /** Opens the store read-only, without taking the lock. */
    protected final ReadOnlyStave openReadOnly(ProgressReporter progress) {
        return openReadOnly(Options.defaults(), progress);
    }

    /** Opens the store read-only for a command that itself prints all the damage that it finds. */
    protected final ReadOnlyStave openReportingDamage(ProgressReporter progress) {
        return openReadOnly(Options.defaults().listener(UnloggedDamage.LISTENER), progress);
    }

    private ReadOnlyStave openReadOnly(Options options, ProgressReporter progress) {
        Path path = store();
        progress.begin("opening " + path);
        try {
            return Stave.openReadOnly(path, options.recoveryProgress(recoveryListener(progress)));
        } catch (CorruptionException e) {
            throw withDirectory(e, path);
        }
    }

    /** Completes the command in the remedy for a bad MANIFEST. */
    public static CorruptionException withDirectory(CorruptionException damage, Path path) {
        if (!String.valueOf(damage.getMessage()).endsWith(ManifestFile.ADVICE)) {
            return damage;
        }
        return Failures.withAdvice(damage, ManifestFile.advice(UserPath.asArgument(path, "STORE")));
    }

    /** Opens the store for writing, with background merges disabled. */
    protected final Stave openForMaintenance(Options options, ProgressReporter progress) {
        return open(options.createIfMissing(false).mergePolicy(MergePolicy.manual()), progress);
    }

    /** Opens the store for writing, waiting briefly if another command holds the lock. */
    private Stave open(Options options, ProgressReporter progress) {
        Path path = options.createIfMissing() ? path() : store();
        boolean checkpoint = StorePaths.isCheckpoint(path);
        try {
            Stave opened = StoreLockRetry.await(
                    () -> {
                        progress.begin("opening " + path);
                        return Stave.open(path, options.recoveryProgress(recoveryListener(progress)));
                    },
                    () -> progress.begin("waiting for another command on " + path));
            if (checkpoint) {
                terminal.err()
                        .println("stave: " + Text.safe(path + " was a checkpoint, and is now a store of its own"));
            }
            return opened;
        } catch (StoreLockedException e) {
            throw explainLocked(e, path);
        } catch (CorruptionException e) {
            throw withDirectory(e, path);
        }
    }

    /** The default message suggests stopping the other process, which is bad advice if that is a server. */
    static RuntimeException explainLocked(StoreLockedException failure, Path path) {
        try (ReadOnlyStave store = Stave.openReadOnly(path)) {
            return store.get(SERVER_MARKER_KEY) == null
                    ? failure
                    : new CommandException(
                            ExitCode.LOCKED,
                            "a server has this store open; instead of stopping it, use curl or redis-cli. "
                                    + "'curl -X POST http://localhost:7379/api/v1/checkpoint' takes a backup");
        } catch (StaveException e) {
            return failure;
        }
    }

    /** Opens the store to put or delete entries. */
    protected final Stave openForWriting(boolean create, ProgressReporter progress) {
        return openForWriting(Options.defaults().createIfMissing(create), progress);
    }

    /** Like {@link #openForWriting(boolean, ProgressReporter)}, with other options. */
    protected final Stave openForWriting(Options options, ProgressReporter progress) {
        return openForWriting(options, store -> {}, progress);
    }

    /**
     * The same for a command that may find nothing to do.
     *
     * @param requireWork throws in that case. Called only for a checkpoint, which the open would turn into a store
     */
    protected final Stave openForWriting(
            Options options, Consumer<StaveReader> requireWork, ProgressReporter progress) {
        if (StorePaths.isCheckpoint(options.createIfMissing() ? path() : store())) {
            try (ReadOnlyStave checkpoint = openReadOnly(progress)) {
                rejectServerStore(checkpoint);
                requireWork.accept(checkpoint);
            }
        }
        Stave store = open(options, progress);
        try {
            rejectServerStore(store);
            return store;
        } catch (RuntimeException e) {
            store.close();
            throw e;
        }
    }

    /** Rejects a server's store. Servers encode their keys, so the CLI and clients would not see each other's data. */
    protected static void rejectServerStore(StaveReader store) {
        if (store.get(SERVER_MARKER_KEY) != null) {
            throw new CommandException(
                    ExitCode.FAILED,
                    "this store belongs to a server, which uses its own key and value encoding: "
                            + "start 'stave serve', and use curl or redis-cli");
        }
    }

    private static RecoveryProgress recoveryListener(ProgressReporter progress) {
        return (phase, done, total) -> progress.at(done, total);
    }

    /** Returns a usage error with this message. */
    protected final RuntimeException usage(String message) {
        return spec == null
                ? new IllegalArgumentException(message)
                : new ParameterException(spec.commandLine(), message);
    }
}
