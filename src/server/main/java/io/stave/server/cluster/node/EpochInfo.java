package io.stave.server.cluster.node;

import com.google.protobuf.Struct;
import io.stave.server.cluster.wire.ControlMessage;
import io.stave.server.cluster.wire.Fields;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The wire representation of a node's history of forced recoveries from quorum loss ({@link Epochs}), each of which
 * starts a new epoch. {@link Epochs#fromPeer} interprets it.
 *
 * @param number of the current epoch
 * @param lost the nodes that the latest recovery removed
 * @param history all epochs; null from the first release, which sends only the current one
 */
public record EpochInfo(
        long number, List<String> lost, @Nullable Epochs history) implements ControlMessage {

    @Override
    public Struct encode() {
        Struct current = Fields.of("epoch", number, "lost", lost);
        if (history == null) {
            return current;
        }
        List<Struct> all = history.all().stream()
                .map(epoch -> Fields.of("number", epoch.number(), "lost", epoch.lost()))
                .toList();
        return Fields.concat(current, Fields.of("epochs", all, "led", history.led()));
    }

    public static EpochInfo decode(Struct fields) {
        List<Epochs.Epoch> all = Fields.structs(fields, "epochs").stream()
                .map(epoch -> new Epochs.Epoch(Fields.number(epoch, "number"), Fields.texts(epoch, "lost")))
                .toList();
        return new EpochInfo(
                Fields.number(fields, "epoch"),
                Fields.texts(fields, "lost"),
                fields.containsFields("epochs") ? new Epochs(all, Fields.number(fields, "led")) : null);
    }
}
