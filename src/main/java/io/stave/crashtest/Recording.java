package io.stave.crashtest;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.Serializable;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.ToIntFunction;

/**
 * The history of one run, from which every state that a crash could have left is derived. The {@link Recorder} creates
 * it in the child, and {@link RecordedFiles} keeps the files that it refers to.
 *
 * @param writes the writes in the order of the log
 * @param reports the calls of {@code done}, in order
 */
record Recording(List<Write> writes, List<Report> reports, List<Blob> blobs) implements Serializable {

    private static final String FILE = "recording.ser";

    /**
     * The state outside the log at some point of the run.
     *
     * @param order increases with each moment, even if the clock does not
     * @param uploads the length of each file of an unfinished upload
     */
    record Moment(long order, long millis, Map<String, Long> uploads) implements Serializable {}

    /**
     * A write, which occupies the offsets from {@code start} to {@code end} of a segment.
     *
     * @param manifest the number of the MANIFEST that was in place when it was appended
     * @param contents a digest of the store's keys and values after it
     */
    record Write(CallSite site, Moment moment, int manifest, String segment, long start, long end, long contents)
            implements Serializable {}

    /**
     * A call of {@code done}.
     *
     * @param visible the number of writes that the application could have seen complete; a kill may lose the others
     * @param durable the number of writes that the store had promised to keep in a power cut
     */
    record Report(CallSite site, Moment moment, String operation, int visible, int durable) implements Serializable {}

    /** A blob's file, which exists in the states with {@code first} to {@code last} writes. */
    record Blob(String name, int first, int last) implements Serializable {}

    void save(Path directory) throws IOException {
        try (ObjectOutputStream out =
                new ObjectOutputStream(new BufferedOutputStream(Files.newOutputStream(directory.resolve(FILE))))) {
            out.writeObject(this);
        }
    }

    static Recording read(Path directory) throws IOException {
        try (ObjectInputStream in =
                new ObjectInputStream(new BufferedInputStream(Files.newInputStream(directory.resolve(FILE))))) {
            return (Recording) in.readObject();
        } catch (ClassNotFoundException e) {
            throw new IOException("cannot read the recording in " + directory, e);
        }
    }

    /**
     * Returns each prefix of the log with the longest list of reports that a kill can pair it with. Power cuts add the
     * longer lists that they allow, and the durable prefix at every report.
     */
    List<CrashState> states(boolean powerCuts) {
        int[] killed = longestLists(Report::visible);
        List<CrashState> states = new ArrayList<>();
        for (int count = 0; count <= writes.size(); count++) {
            states.add(new CrashState(count, killed[count], false));
        }
        states.addAll(earlyStates(killed));
        int[] cut = longestLists(Report::durable);
        for (int done = 1; powerCuts && done <= reports.size(); done++) {
            int durable = reports.get(done - 1).durable();
            for (int count = durable; count <= writes.size() && (count == durable || cut[count] == done); count++) {
                if (killed[count] != done) {
                    states.add(new CrashState(count, done, true));
                }
            }
        }
        return states;
    }

    /**
     * Chunks are not in the log, so an upload may be shorter just after a write or report than before the next write.
     */
    private List<CrashState> earlyStates(int[] killed) {
        List<CrashState> states = new ArrayList<>();
        for (int count = 0, done = 0; count < writes.size() || done < reports.size(); ) {
            boolean writeIsNext = done == reports.size()
                    || (count < writes.size()
                            && writes.get(count).moment().order()
                                    < reports.get(done).moment().order());
            count += writeIsNext ? 1 : 0;
            done += writeIsNext ? 0 : 1;
            CrashState early = new CrashState(count, done, false, true);
            if (count < writes.size() && !uploads(early).equals(uploads(new CrashState(count, killed[count], false)))) {
                states.add(early);
            }
        }
        return states;
    }

    /** For each number of writes, the number of reports that were made before more than those were safe. */
    private int[] longestLists(ToIntFunction<Report> safe) {
        int[] lengths = new int[writes.size() + 1];
        int done = 0;
        for (int count = 0; count < lengths.length; count++) {
            while (done < reports.size() && safe.applyAsInt(reports.get(done)) <= count) {
                done++;
            }
            lengths[count] = done;
        }
        return lengths;
    }

    /** Returns the state of a run that was stopped on its way to {@code target}, and is as close to it as possible. */
    CrashState reached(CrashState target) {
        if (!target.powerCut() || reports.size() != target.done()) {
            return new CrashState(writes.size(), reports.size(), false, target.early() && !reports.isEmpty());
        }
        int durable = reports.get(reports.size() - 1).durable();
        return new CrashState(Math.min(writes.size(), Math.max(durable, target.writes())), reports.size(), true);
    }

    List<String> done(CrashState state) {
        return reports.subList(0, state.done()).stream().map(Report::operation).toList();
    }

    long contents(CrashState state) {
        return state.writes() == 0 ? 0 : writes.get(state.writes() - 1).contents();
    }

    /** The write whose MANIFEST and segment the state has: the first that is lost, or else the last. */
    Write boundary(CrashState state) {
        return writes.get(Math.min(state.writes(), writes.size() - 1));
    }

    /** When the crash happens. */
    Moment moment(CrashState state) {
        Moment appended = boundary(state).moment();
        Moment reported =
                state.done() == 0 ? appended : reports.get(state.done() - 1).moment();
        return reported.order() > appended.order() ? reported : appended;
    }

    /** The length of each file of the uploads that are unfinished in this state. */
    Map<String, Long> uploads(CrashState state) {
        if (!state.early()) {
            return moment(state).uploads();
        }
        return endsWithReport(state)
                ? reports.get(state.done() - 1).moment().uploads()
                : writes.get(state.writes() - 1).moment().uploads();
    }

    private boolean endsWithReport(CrashState state) {
        return state.writes() == 0
                || (state.done() > 0
                        && reports.get(state.done() - 1).moment().order()
                                > writes.get(state.writes() - 1).moment().order());
    }

    /** Names the lines of the application between which the crash happens. */
    String blame(CrashState state) {
        List<String> sentences = new ArrayList<>();
        if (state.powerCut()) {
            sentences.add(SiteFault.POWER_CUT.blame
                    + reports.get(state.done() - 1).site().frames());
        } else if (state.early() && endsWithReport(state)) {
            sentences.add("killed after the call of done"
                    + reports.get(state.done() - 1).site().frames());
        } else if (state.writes() > 0) {
            sentences.add(SiteFault.KILL_AFTER_WRITE.blame
                    + writes.get(state.writes() - 1).site().frames());
        }
        if (state.writes() < writes.size()) {
            sentences.add("the next write, which is not in the store, began"
                    + writes.get(state.writes()).site().frames());
        }
        return String.join("\n", sentences);
    }
}
