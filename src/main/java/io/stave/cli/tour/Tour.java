package io.stave.cli.tour;

import io.stave.MergePolicy;
import io.stave.MergeReport;
import io.stave.Options;
import io.stave.RecoveryProgress;
import io.stave.RecoveryReport;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Units;
import io.stave.engine.format.hint.HintFile;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Runs the crash-recovery demo. A child process writes and is killed. The store is then recovered, the remaining
 * changes are applied, and it is merged. Finally it is reopened twice: from hints, and without hints. Its contents are
 * checked after every step.
 */
final class Tour {

    /** Opens the store; replaceable in tests. */
    interface Opener {
        /** Opens or creates the store in a directory. */
        Stave open(Path directory, Options options);
    }

    /**
     * One open of the store.
     *
     * @param moment a label for the stage of the tour
     * @param report the store's recovery report
     */
    record Opening(String moment, RecoveryReport report) {}

    /**
     * The results of a tour.
     *
     * @param death how the child ended
     * @param writes the total number of acknowledged writes, by both processes
     * @param verdicts the check results, in order
     * @param openings the recovery reports, in order
     * @param before statistics before the merge
     * @param after statistics after the merge
     */
    record Result(
            TourInput input,
            TourPlan plan,
            ChildWriter.KillResult death,
            int writes,
            List<TourChecker.CheckResult> verdicts,
            List<Opening> openings,
            Stats before,
            MergeReport merge,
            Stats after) {

        /** Returns the number of distinct files lost. */
        long lost() {
            return verdicts.stream()
                    .flatMap(verdict -> verdict.losses().stream())
                    .map(TourChecker.Loss::name)
                    .distinct()
                    .count();
        }
    }

    /** Drafts, final values and merge output are all on disk at once. */
    private static final int SPACE_FACTOR = 3;

    private static final long SPACE_MARGIN = 64 << 20;

    private final TourInput input;
    private final TourPlan plan;
    private final Opener opener;
    private final ProgressReporter progress;
    private final Workspace workspace;
    private final AckLog log;
    private final List<TourChecker.CheckResult> verdicts = new ArrayList<>();
    private final List<Opening> openings = new ArrayList<>();

    private Tour(TourInput input, Opener opener, ProgressReporter progress, Workspace workspace) {
        this.input = input;
        this.opener = opener;
        this.progress = progress;
        this.workspace = workspace;
        plan = TourPlan.of(input);
        log = new AckLog(plan.files().size());
    }

    /**
     * Runs the tour.
     *
     * @param input at least one file
     * @param parent the directory in which to create the temporary store
     * @param opener opens the store in this process; the child does not use it
     * @param progress closed before the workspace is deleted, since the process may exit at any time after that
     */
    static Result execute(TourInput input, Path parent, Opener opener, ProgressReporter progress) throws IOException {
        long needed = SPACE_FACTOR * input.bytes() + SPACE_MARGIN;
        FileStore volume = Files.getFileStore(parent);
        long usable = volume.getUsableSpace();
        if (usable < needed && volume.getTotalSpace() > 0) { // ramfs reports no size
            throw new CommandException(
                    ExitCode.FAILED,
                    "the tour needs up to " + Units.bytes(needed) + ", but " + parent + " only has room for "
                            + Units.bytes(usable) + ": choose another location with --temp, or a smaller folder");
        }
        try (Workspace workspace = Workspace.in(parent);
                progress) {
            return new Tour(input, opener, progress, workspace).run();
        }
    }

    private Result run() throws IOException {
        ChildWriter.KillResult death = ChildWriter.writeAndKill(workspace, plan, log, progress);
        Stats before;
        MergeReport merge;
        Stats after;
        try (Stave store = open("after SIGKILL", "recovering from the kill")) {
            check("after SIGKILL", store);
            complete(store);
            check("all changes made", store);
            before = store.stats();
            progress.step("merging");
            merge = store.merge();
            after = store.stats();
            check("after the merge", store);
            progress.step("closing");
        }

        deleteKeydirImage();
        try (Stave store = open("from hints", "reopening from hints")) {
            check("reopened from hints", store);
        }

        deleteKeydirImage();
        delete("*" + HintFile.SUFFIX);
        try (Stave store = open("without hints", "reopening without hints")) {
            check("reopened without hints", store);
        }
        return new Result(input, plan, death, log.puts() + log.changes(), verdicts, openings, before, merge, after);
    }

    private Stave open(String moment, String step) {
        workspace.checkRunning();
        progress.step(step);
        RecoveryProgress listener = (phase, done, total) -> {
            workspace.checkRunning();
            progress.at(done, total);
        };
        // Merge manually, so that the effect of a merge can be shown.
        Options options = Options.defaults()
                .segmentLength(plan.segmentLength())
                .mergePolicy(MergePolicy.manual())
                .recoveryProgress(listener);
        Stave store = opener.open(workspace.store(), options);
        openings.add(new Opening(moment, store.recoveryReport()));
        return store;
    }

    private void check(String moment, Stave store) {
        progress.step("verifying against the source files: " + moment);
        TourChecker check = new TourChecker(plan, log, store::getEntry, TourFile::read);
        verdicts.add(check.run(moment, store.stats().keys(), done -> {
            workspace.checkRunning();
            progress.at(done, plan.files().size());
        }));
    }

    /** Applies the changes that the child did not reach, and repeats those that were in flight. */
    private void complete(Stave store) {
        progress.step("applying the remaining changes");
        int done = 0;
        for (int file : plan.changes()) {
            workspace.checkRunning();
            if (!log.changed(file)) {
                Ack ack = plan.change(file).applyTo(store);
                // If the source file is unreadable, keep its previous state in the log.
                if (ack.kind() != Ack.Kind.SKIP) {
                    log.record(ack);
                }
            }
            progress.at(++done, plan.changes().size());
        }
    }

    /** A large store would otherwise open without reading its hints or segments. */
    private void deleteKeydirImage() throws IOException {
        delete("keydir-*.table");
    }

    private void delete(String glob) throws IOException {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(workspace.store(), glob)) {
            for (Path file : files) {
                Files.delete(file);
            }
        }
    }
}
