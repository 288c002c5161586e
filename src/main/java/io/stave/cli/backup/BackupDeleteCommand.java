package io.stave.cli.backup;

import io.stave.backup.repository.Repository;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code stave backup delete}. */
@Command(
        name = "delete",
        header = "Delete backups.",
        description = {"", "Files that no other backup needs are freed a day or two later.", ""})
public final class BackupDeleteCommand extends TargetCommand {

    @Parameters(index = "1..*", arity = "1..*", paramLabel = "BACKUP", description = "Backup names or name prefixes.")
    private List<String> backups = new ArrayList<>();

    public BackupDeleteCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    int run(ProgressReporter progress) throws IOException {
        if (backups.contains("")) { // as from an unset variable
            throw usage("BACKUP must not be empty");
        }
        try (Repository repository = open(false)) {
            for (String id : backups.stream().map(repository::find).toList()) {
                repository.delete(id);
                print("deleted " + id);
            }
            repository.collectGarbage();
            return ExitCode.OK;
        }
    }
}
