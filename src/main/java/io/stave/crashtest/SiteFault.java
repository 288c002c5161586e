package io.stave.crashtest;

import io.stave.crashtest.CallSite.Call;
import java.util.Arrays;
import java.util.Optional;
import java.util.regex.Pattern;

/** The faults that are aimed at each call site of the application. Their rules are in {@code sites.btm}. */
enum SiteFault {
    /** Finds an update that takes several writes. */
    KILL_AFTER_WRITE("after write N", Call.WRITE, 16, "killed after the write"),
    /** Finds an operation that is reported as done before its write has completed. */
    HELD_WRITE("write N held back", Call.WRITE, 4, "killed while holding back the write"),
    /** Finds a write whose failure is ignored. */
    FAILED_WRITE("write N fails", Call.WRITE, 4, "the write that failed began"),
    /** Finds code that relies on a checkpoint before it has completed. */
    HELD_CHECKPOINT("checkpoint N held back", Call.CHECKPOINT, 4, "killed while holding back the checkpoint"),
    /** Finds a checkpoint whose failure is ignored. */
    FAILED_CHECKPOINT("checkpoint N fails", Call.CHECKPOINT, 4, "the checkpoint that failed began"),
    /** Finds an operation that is reported as done before its write is fsynced. */
    POWER_CUT("power cut at done N", Call.DONE, 4, "the power was cut at the call of done");

    /** The name of the rule. N stands for the number of the call in the run without faults. */
    final String template;

    final Call call;

    /** The number of calls to aim at, unless the workload has more call sites than that or a replay covers them. */
    final int sample;

    final String blame;

    SiteFault(String template, Call call, int sample, String blame) {
        this.template = template;
        this.call = call;
        this.sample = sample;
        this.blame = blame;
    }

    static Optional<SiteFault> of(Trial trial) {
        return Arrays.stream(values())
                .filter(each -> trial.site() != null
                        && each.names().matcher(trial.fault().name()).matches())
                .findFirst();
    }

    /** Whether a {@link Replay} checks what this fault leaves at every call. */
    boolean isReplayed() {
        return this == KILL_AFTER_WRITE || this == POWER_CUT;
    }

    String faultName(int number) {
        return template.replace("N", Integer.toString(number));
    }

    /** Matches the name of such a fault, and captures its number. */
    Pattern names() {
        return Pattern.compile(template.replace("N", "([1-9]\\d{0,8})"));
    }
}
