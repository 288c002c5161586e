package io.stave.cli.backup;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.backup.repository.BackupVerifier;
import io.stave.backup.repository.Repository;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code stave backup verify}. */
@Command(
        name = "verify",
        header = "Read backups from the target and check every checksum.",
        description = {"", "Exits with 3 and lists the damaged backups, if there are any.", ""})
public final class BackupVerifyCommand extends TargetCommand {

    @Parameters(index = "1..*", paramLabel = "BACKUP", description = "Backup names or name prefixes. Default: all.")
    private List<String> backups = new ArrayList<>();

    public BackupVerifyCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    int run(ProgressReporter progress) throws IOException {
        try (Repository repository = open(false)) {
            List<String> ids = backups.isEmpty()
                    ? repository.list()
                    : backups.stream().map(repository::find).toList();
            progress.begin("verifying " + Units.counted(ids.size(), "backup") + " in " + repository);
            Map<String, String> damages = BackupVerifier.run(repository, ids, progress::at);
            progress.close();
            for (String id : ids) {
                print(id + "  " + Text.safe(damages.getOrDefault(id, "good")));
            }
            if (!damages.isEmpty()) {
                throw new BackupException(
                        Reason.DAMAGED, Units.counted(damages.size(), "backup") + " cannot be restored intact");
            }
            return ExitCode.OK;
        }
    }
}
