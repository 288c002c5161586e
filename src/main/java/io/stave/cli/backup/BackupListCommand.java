package io.stave.cli.backup;

import io.stave.backup.repository.Backup;
import io.stave.backup.repository.Repository;
import io.stave.backup.repository.Retention;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.TextTable;
import io.stave.cli.terminal.Units;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListMap;
import picocli.CommandLine.Command;

/** {@code stave backup list}. */
@Command(name = "list", header = "List the backups: name, time, size and version.")
public final class BackupListCommand extends TargetCommand {

    public BackupListCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    int run(ProgressReporter progress) throws IOException {
        try (Repository repository = open(false)) {
            Map<String, String[]> rows = new ConcurrentSkipListMap<>();
            Retention.Survey survey = Retention.survey(repository, (id, backup) -> rows.put(id, row(id, backup)));
            rows.forEach((id, row) -> {
                if (survey.beforeRepairs().contains(id)) {
                    row[row.length - 1] = "until deleted: precedes a repair or a rollback";
                } else if (survey.lastOfEarlierStores().contains(id)) {
                    row[row.length - 1] = "until deleted: the last of its store";
                }
            });
            survey.unreadable().forEach(id -> rows.put(id, new String[] {id, "damaged", "", "", "", ""}));
            TextTable table = new TextTable("BACKUP", "TIME", ">SIZE", ">VERSION", "OF", "KEPT");
            rows.values().forEach(table::row);
            if (!table.isEmpty()) {
                table.lines(terminal.outStyle()).forEach(this::print);
            } else {
                warn("there are no backups in " + repository);
            }
            if (!survey.incomplete().isEmpty()) {
                warn("files are damaged or missing in " + String.join(", ", new TreeSet<>(survey.incomplete()))
                        + ". 'stave backup verify' names them");
            }
            return ExitCode.OK;
        }
    }

    private static String[] row(String id, Backup backup) {
        return new String[] {
            id,
            backup.time().toString().replaceFirst("\\..*", "Z"),
            Units.bytes(backup.bytes()),
            Units.count(backup.version()),
            backup.shards().isEmpty()
                    ? (backup.isOfStore() ? "store " : "") + Text.safe(backup.node())
                    : Units.counted(backup.shards().size(), "shard"),
            kept(backup.keep())
        };
    }

    /** Formats the retention period in the largest unit that represents it exactly. */
    public static String kept(Duration keep) {
        long seconds = keep.toSeconds();
        if (keep.isZero()) {
            return "until deleted";
        }
        if (seconds % 3600 == 0) {
            return seconds % 86_400 == 0 && seconds > 86_400 ? seconds / 86_400 + " days" : seconds / 3600 + " h";
        }
        return seconds % 60 == 0 ? seconds / 60 + " min" : seconds + " s";
    }
}
