package io.stave.cli.backup;

import io.stave.cli.common.CommandGroup;
import picocli.CommandLine.Command;

/** {@code stave backup}: creates, lists, verifies, restores and deletes backups. */
@Command(
        name = "backup",
        header = "Create and restore backups of a store or a server.",
        description = {
            "",
            "TARGET is a directory. With the server jar it may also be s3://BUCKET/PREFIX. Credentials come from AWS_ACCESS_KEY_ID and"
                    + " AWS_SECRET_ACCESS_KEY, or from ~/.aws/credentials. Append ?endpoint=URL for an S3-compatible server such as MinIO, Ceph or R2.",
            "",
            "Each backup is a full backup, but only new files take up space. 'stave serve --backup TARGET' creates one every hour.",
            ""
        },
        subcommands = {
            BackupCreateCommand.class,
            BackupListCommand.class,
            BackupVerifyCommand.class,
            BackupRestoreCommand.class,
            BackupDeleteCommand.class
        },
        synopsisSubcommandLabel = "COMMAND",
        footer = {
            "",
            "Examples:",
            "  stave backup create --store=my-store --keep=7d /backup/my-store",
            "  stave backup list /backup/my-store",
            "  stave backup restore --store=restored /backup/my-store",
            "  stave backup list 's3://backups/stave?endpoint=http://minio:9000'",
            "  stave backup restore s3://backups/stave --data restored"
        })
public final class BackupCommand extends CommandGroup {}
