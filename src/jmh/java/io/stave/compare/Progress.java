package io.stave.compare;

import io.stave.compare.result.Measurement;
import io.stave.compare.result.Measurement.Status;
import io.stave.compare.work.PhasedWorkload;
import io.stave.compare.work.Results;
import io.stave.compare.work.Workloads;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/** Prints the progress of a run, one line per process. */
final class Progress {
    private static final int MAX_REASON_LENGTH = 160;

    private Progress() {}

    static String line(Measurement one) {
        String what = String.format(
                Locale.ROOT,
                "round %d  %,d × %,d B  %-14s %-14s %-5s",
                one.round() + 1,
                one.keys(),
                one.valueBytes(),
                one.work(),
                one.peer(),
                one.way());
        if (one.status() != Status.OK) {
            String reason = one.reason();
            return what + "  " + one.status() + ": "
                    + (reason.length() > MAX_REASON_LENGTH ? reason.substring(0, MAX_REASON_LENGTH) + "…" : reason);
        }
        Map<String, Double> figures = one.figures();
        if (Workloads.named(one.work()) instanceof PhasedWorkload work) {
            return what + times(one) + phases(work, figures);
        }
        String figure = figures.containsKey("openSeconds")
                ? String.format(Locale.ROOT, "%,12.3f s", figures.get("openSeconds"))
                : String.format(Locale.ROOT, "%,12.0f /s", figures.get(Results.RATE));
        return what + figure + times(one) + compiling(figures.get(Results.COMPILING_SHARE));
    }

    private static String times(Measurement one) {
        Double warmUp = one.figures().get(Results.WARM_UP_SECONDS);
        return warmUp == null
                ? String.format(Locale.ROOT, "  (%.1f s)", one.seconds())
                : String.format(Locale.ROOT, "  (%.1f s, warm-up %.1f s)", one.seconds(), warmUp);
    }

    private static String compiling(Double share) {
        return share == null ? "" : String.format(Locale.ROOT, "  JIT %.0f%%", 100 * share);
    }

    private static String phases(PhasedWorkload work, Map<String, Double> figures) {
        return work.phases().stream()
                .filter(phase -> figures.containsKey(phase.figure(Results.RATE)))
                .map(phase -> String.format(
                        Locale.ROOT,
                        "%n    %-42s%,11.0f /s %,8.1f µs CPU %,8.0f B read %,8.0f B written%s",
                        phase.title(),
                        figures.get(phase.figure(Results.RATE)),
                        figures.get(phase.figure("cpuMicros")),
                        figures.get(phase.figure("diskReadBytes")),
                        figures.get(phase.figure("diskWrittenBytes")),
                        compiling(figures.get(phase.figure(Results.COMPILING_SHARE)))))
                .collect(Collectors.joining());
    }
}
