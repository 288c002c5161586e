package io.stave.server.backup;

import io.stave.backup.repository.Backup;
import io.stave.backup.repository.Lineage;
import io.stave.backup.repository.Repository;
import io.stave.engine.io.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Lets a restored server continue the {@link Lineage} of the backup that it was restored from. */
final class ServerLineage {

    /** In the server's directory, the file that names the family of that backup. */
    static final String FILE = "backup-family";

    private ServerLineage() {}

    static void record(Path data, Backup restored) throws IOException {
        DurableFiles.write(data.resolve(FILE), restored.family() + "\n");
        BackupRestorer.chownToServer(data.resolve(FILE), data);
    }

    /** Adds the lineage to a server's next backup. */
    static Backup of(Backup next, Repository repository, Path data) throws IOException {
        Path file = data.resolve(FILE);
        String family = Files.exists(file) ? TextFile.read(file).strip() : next.server();
        return next.with(Lineage.next(repository, next.server(), family, next.time()));
    }
}
