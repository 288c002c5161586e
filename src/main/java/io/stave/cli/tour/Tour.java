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
import io.stave.cli.terminal.Progress;
import io.stave.cli.terminal.Units;
import io.stave.engine.format.hint.HintFile;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The story: a child writes and is killed; the store is recovered and compared with the disk; the changes are
 * completed; the store is merged, then reopened as it was closed, from its hints, and once more without them. It is
 * compared after every step.
 */
final class Tour {

    /** How a store is opened. */
    interface Opener {
        /** Opens or creates the store in a directory. */
        Stave open(Path directory, Options options);
    }

    /**
     * One opening of the store.
     *
     * @param moment when it was, in words
     * @param report what the store has to say about it
     */
    record Opening(String moment, RecoveryReport report) {}

    /**
     * What a tour has shown.
     *
     * @param death how the child ended
     * @param writes writes acknowledged in all, by the child and afterwards
     * @param verdicts what the comparisons have shown, in order
     * @param openings how the store was opened, in order
     * @param before the store before the merge
     * @param after the store after the merge
     */
    record Result(
            TourInput input,
            TourPlan plan,
            Child.Death death,
            int writes,
            List<Check.Verdict> verdicts,
            List<Opening> openings,
            Stats before,
            MergeReport merge,
            Stats after) {

        /** How many losses there are: a file that stays lost counts once. */
        long lost() {
            return verdicts.stream()
                    .flatMap(verdict -> verdict.losses().stream())
                    .map(Check.Loss::name)
                    .distinct()
                    .count();
        }
    }

    /** Drafts, overwritten files and the merge's copies are on disk at the same time; and a little for the rest. */
    private static final int ROOM_FACTOR = 3;

    private static final long ROOM_BESIDE = 64 << 20;

    private final TourInput input;
    private final TourPlan plan;
    private final Opener opener;
    private final Progress progress;
    private final Workspace workspace;
    private final AckLog log;
    private final List<Check.Verdict> verdicts = new ArrayList<>();
    private final List<Opening> openings = new ArrayList<>();

    private Tour(TourInput input, Opener opener, Progress progress, Workspace workspace) {
        this.input = input;
        this.opener = opener;
        this.progress = progress;
        this.workspace = workspace;
        plan = TourPlan.of(input);
        log = new AckLog(plan.files().size());
    }

    /**
     * Makes the tour.
     *
     * @param input at least one file
     * @param parent directory in which the store is made, and removed again
     * @param opener opens the store here; the child opens it on its own
     * @param progress told what goes on; closed before the directory goes, after which this process may end any moment
     */
    static Result make(TourInput input, Path parent, Opener opener, Progress progress) throws IOException {
        long needed = ROOM_FACTOR * input.bytes() + ROOM_BESIDE;
        long usable = Files.getFileStore(parent).getUsableSpace();
        if (usable < needed) {
            throw new CommandException(
                    ExitCode.FAILED,
                    "the store of the tour may take " + Units.bytes(needed) + ", and " + parent + " has room for "
                            + Units.bytes(usable) + ": choose another place with --temp, or a smaller folder");
        }
        try (Workspace workspace = Workspace.in(parent);
                progress) {
            return new Tour(input, opener, progress, workspace).run();
        }
    }

    private Result run() throws IOException {
        Child.Death death = Child.writeAndDie(workspace, plan, log, progress);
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

        try (Stave store = open("from hints", "reopening from hints")) {
            check("reopened from hints", store);
        }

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
        // Merged by hand, so that what a merge does can be shown.
        Options options = Options.defaults()
                .segmentLength(plan.segmentLength())
                .mergePolicy(MergePolicy.manual())
                .recoveryProgress(listener);
        Stave store = opener.open(workspace.store(), options);
        openings.add(new Opening(moment, store.recoveryReport()));
        return store;
    }

    private void check(String moment, Stave store) {
        progress.step("comparing with the disk: " + moment);
        Check check = new Check(plan, log, store::getEntry, TourFile::read);
        verdicts.add(check.run(moment, store.stats().keys(), done -> {
            workspace.checkRunning();
            progress.at(done, plan.files().size());
        }));
    }

    /** Makes the changes that the child did not come to, and once more those it may have made. */
    private void complete(Stave store) {
        progress.step("making the other changes");
        int done = 0;
        for (int file : plan.changes()) {
            workspace.checkRunning();
            if (!log.changed(file)) {
                Ack ack = plan.change(file).applyTo(store);
                // Where the disk has nothing to put any more, what we know of the file stays as it is.
                if (ack.kind() != Ack.Kind.SKIP) {
                    log.record(ack);
                }
            }
            progress.at(++done, plan.changes().size());
        }
    }

    private void delete(String glob) throws IOException {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(workspace.store(), glob)) {
            for (Path file : files) {
                Files.delete(file);
            }
        }
    }
}
