package io.stave.server.cluster.backup;

import com.google.protobuf.Struct;
import io.stave.server.backup.ShardUpload.Stored;
import io.stave.server.cluster.wire.ControlMessage;
import io.stave.server.cluster.wire.ControlRpc;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.service.Slots;
import java.util.List;

/**
 * The RPC with which the coordinator of a sharded backup ({@link ClusterBackup}) instructs and polls each node's
 * {@link BackupParticipant}.
 */
public final class BackupProtocol {

    /** Asks a node to advance to a step; repeated until it has. */
    public static final ControlRpc<ShareRequest, ShareStatus> BACKUP =
            new ControlRpc<>("backup", ShareRequest::decode, ShareStatus::decode);

    private BackupProtocol() {}

    /** The progress of one node. The names are sent on the wire, and their order is that of the steps. */
    public enum Step {
        COPYING,
        COPIED,
        STORING,
        STORED,
        FAILED,
        /** The copies, and the hold on the uploaded files, can be released. */
        ENDED
    }

    /**
     * A node's part of a backup.
     *
     * @param run identifies one attempt
     * @param step how far the node is to go
     * @param server the cluster's id in the repository
     * @param target the repository's address
     */
    public record ShareRequest(String run, Step step, List<Integer> shards, String server, String target)
            implements ControlMessage {

        @Override
        public Struct encode() {
            List<String> numbers = shards.stream().map(String::valueOf).toList();
            return Fields.of("run", run, "step", step, "shards", numbers, "server", server, "target", target);
        }

        public static ShareRequest decode(Struct fields) {
            return new ShareRequest(
                    Fields.text(fields, "run"),
                    Step.valueOf(Fields.text(fields, "step")),
                    Fields.texts(fields, "shards").stream()
                            .map(Integer::valueOf)
                            .toList(),
                    Fields.text(fields, "server"),
                    Fields.text(fields, "target"));
        }
    }

    /**
     * How far a node is with its part.
     *
     * @param done the upload's progress, out of {@code total}
     * @param slots the slots of each copy; empty while it is copying
     * @param reason if it failed: the name of a {@code BackupException.Reason}, or empty for other failures
     * @param problem if it failed: the message
     */
    public record ShareStatus(
            Step step, long done, long total, Stored stored, List<Slots> slots, String reason, String problem)
            implements ControlMessage {

        @Override
        public Struct encode() {
            if (step == Step.FAILED) {
                return Fields.of("step", step, "reason", reason, "problem", problem);
            }
            List<Struct> ranges = slots.stream()
                    .map(range -> Fields.of("from", range.from(), "to", range.to()))
                    .toList();
            return Fields.of(
                    "step", step,
                    "done", done,
                    "total", total,
                    "list", stored.list(),
                    "files", stored.files(),
                    "bytes", stored.bytes(),
                    "slots", ranges);
        }

        public static ShareStatus decode(Struct fields) {
            return new ShareStatus(
                    Step.valueOf(Fields.text(fields, "step")),
                    Fields.number(fields, "done"),
                    Fields.number(fields, "total"),
                    new Stored(
                            Fields.text(fields, "list"),
                            (int) Fields.number(fields, "files"),
                            Fields.number(fields, "bytes")),
                    Fields.structs(fields, "slots").stream()
                            .map(range ->
                                    new Slots((int) Fields.number(range, "from"), (int) Fields.number(range, "to")))
                            .toList(),
                    Fields.text(fields, "reason"),
                    Fields.text(fields, "problem"));
        }

        public static ShareStatus failed(String reason, String problem) {
            return new ShareStatus(Step.FAILED, 0, 0, new Stored("", 0, 0), List.of(), reason, problem);
        }
    }
}
