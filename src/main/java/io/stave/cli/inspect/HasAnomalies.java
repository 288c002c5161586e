package io.stave.cli.inspect;

import io.stave.cli.common.ReportingCommand;
import io.stave.cli.terminal.ReportPrinter;
import java.util.List;

/** An inspection result that may include anomalies. */
@FunctionalInterface
public interface HasAnomalies extends ReportingCommand.HasExitCode {
    /** Returns the problems found, if any. */
    List<Anomaly> anomalies();

    @Override
    default int exitCode() {
        return Anomaly.exitCode(anomalies());
    }

    /** Prints the anomalies, if any. */
    default void showAnomalies(ReportPrinter printer) {
        if (!anomalies().isEmpty()) {
            printer.heading("problems");
            Anomaly.show(anomalies(), printer);
        }
    }
}
