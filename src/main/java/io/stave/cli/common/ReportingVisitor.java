package io.stave.cli.common;

import io.stave.CorruptionException;
import io.stave.StoredRecord;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;

/** A record visitor that reports skipped damage on standard error and reflects it in the exit code. */
public abstract class ReportingVisitor implements StoredRecord.Visitor {

    private final Terminal terminal;
    private long damages;

    protected ReportingVisitor(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public final void damaged(CorruptionException damage, long bytesLeftOut) {
        report(damage, Units.counted(bytesLeftOut, "byte") + ", whose keys 'stave verify' names");
    }

    /** Reports damage and what was skipped because of it. */
    protected final void report(CorruptionException damage, String leftOut) {
        damages++;
        terminal.err()
                .println(terminal.errStyle().bad("stave: ")
                        + Text.safe(damage.file() + " at offset " + damage.offset() + ": expected " + damage.expected()
                                + ", found " + damage.actual() + "; skipped " + leftOut));
    }

    public final int exitCode() {
        return damages == 0 ? ExitCode.OK : ExitCode.CORRUPTION;
    }
}
