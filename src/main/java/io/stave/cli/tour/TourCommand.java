package io.stave.cli.tour;

import io.stave.Stave;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code stave tour}: parses the arguments, runs the tour and prints its summary. */
@Command(
        name = "tour",
        header = "Kill a process while it writes, and show that no data is lost.",
        description = {
            "",
            "Writes every file of a folder into a temporary store, by path, from a second process. Kills"
                    + " that process with SIGKILL while it overwrites half of the files and deletes a tenth. Then"
                    + " opens, merges and reopens the store, and compares every acknowledged write with the files,"
                    + " byte for byte.",
            "",
            "The folder is only read. The temporary store is deleted at the end.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave tour",
            "  stave tour ~/photos",
            "  stave tour --temp /mnt/disk .   the store is on another disk",
            "",
            "Exit codes: 0 nothing is lost, 1 data is lost or the tour failed, 3 the store",
            "is damaged."
        })
public final class TourCommand implements Callable<Integer> {

    private final Terminal terminal;
    private final Tour.Opener opener;

    @Spec
    private @Nullable CommandSpec spec;

    @Parameters(
            arity = "0..1",
            paramLabel = "DIRECTORY",
            description = "The folder. Default: the lib and conf folders of the JDK, and this repository.")
    private @Nullable Path directory;

    @Option(
            names = "--temp",
            paramLabel = "DIR",
            description = "Where to create the temporary store. Default: the system's temporary directory.")
    private @Nullable Path temp;

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    @SuppressWarnings("UnusedVariable") // declares the option to picocli
    private boolean help;

    public TourCommand(Terminal terminal) {
        this(terminal, Stave::open);
    }

    TourCommand(Terminal terminal, Tour.Opener opener) {
        this.terminal = terminal;
        this.opener = opener;
    }

    @Override
    public Integer call() throws IOException {
        Path parent = existing(temp != null ? temp : Path.of(System.getProperty("java.io.tmpdir")));
        Tour.Result result;
        try (ProgressReporter progress = new ProgressReporter(terminal)) {
            result = Tour.execute(input(progress), parent, opener, progress);
        }
        TourSummary.of(result, terminal.outStyle()).forEach(terminal.out()::println);
        return result.lost() == 0 ? ExitCode.OK : ExitCode.FAILED;
    }

    private TourInput input(ProgressReporter progress) throws IOException {
        Path folder = directory == null ? null : existing(directory);
        progress.step("looking for files");
        TourInput input = folder == null ? TourInput.standard() : TourInput.of(folder);
        if (input.files().isEmpty()) {
            StringBuilder message = new StringBuilder(input.origin() + " contains no files that can be stored");
            TourSummary.leftOut(input, terminal.errStyle().withoutColour())
                    .forEach(line -> message.append("\n  ").append(line));
            throw usage(message.toString());
        }
        return input;
    }

    private Path existing(Path path) {
        if (!Files.exists(path)) {
            throw usage(path + " does not exist");
        }
        if (!Files.isDirectory(path)) {
            throw usage(path + " is not a directory");
        }
        return path;
    }

    private ParameterException usage(String message) {
        return new ParameterException(
                Objects.requireNonNull(spec, "set by picocli").commandLine(), message);
    }
}
