package io.stave.server.cluster.handoff;

import com.google.protobuf.Struct;
import io.stave.server.cluster.node.HandOffStore.Item;
import io.stave.server.cluster.wire.ControlMessage;
import io.stave.server.cluster.wire.ControlMessage.Done;
import io.stave.server.cluster.wire.ControlMessage.Empty;
import io.stave.server.cluster.wire.ControlRpc;
import io.stave.server.cluster.wire.Fields;
import java.util.Base64;
import java.util.List;

/**
 * The RPCs for hinted handoff: storing a copy of a queued write on a peer, and listing, applying or dropping writes
 * that the leader has rejected. {@link HandOffService} and {@link HandOffDelivery} serve them.
 */
public final class HandOffProtocol {

    /** Stores a second copy of a hand-off on the receiving node. */
    public static final ControlRpc<Copy, Kept> KEEP = new ControlRpc<>("keep-hand-off", Copy::decode, Kept::decode);

    /** Lists the hand-offs that the log has rejected. */
    public static final ControlRpc<Empty, Rejected> LIST =
            new ControlRpc<>("hand-offs", Empty::decode, Rejected::decode);

    /** Applies or drops a rejected hand-off; not done if the node does not have it. */
    public static final ControlRpc<Decision, Done> DECIDE =
            new ControlRpc<>("decide-hand-off", Decision::decode, Done::decode);

    private HandOffProtocol() {}

    /** A hand-off that the sender has accepted. */
    public record Copy(Item item) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.of("item", toBase64(item));
        }

        public static Copy decode(Struct fields) {
            return new Copy(fromBase64(Fields.text(fields, "item")));
        }
    }

    /** Whether the copy is on disk. */
    public record Kept(boolean kept) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.of("kept", kept);
        }

        public static Kept decode(Struct fields) {
            return new Kept(Fields.isTrue(fields, "kept"));
        }
    }

    /** The first page of rejected hand-offs. */
    public record Rejected(List<Item> items) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.of(
                    "hand-offs", items.stream().map(HandOffProtocol::toBase64).toList());
        }

        public static Rejected decode(Struct fields) {
            return new Rejected(Fields.texts(fields, "hand-offs").stream()
                    .map(HandOffProtocol::fromBase64)
                    .toList());
        }
    }

    /**
     * What to do with a rejected hand-off.
     *
     * @param apply whether to overwrite the key's current value; otherwise the hand-off is dropped
     */
    public record Decision(String id, boolean apply) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.of("id", id, "apply", apply);
        }

        public static Decision decode(Struct fields) {
            return new Decision(Fields.text(fields, "id"), Fields.isTrue(fields, "apply"));
        }
    }

    private static String toBase64(Item item) {
        return Base64.getEncoder().encodeToString(item.encode());
    }

    private static Item fromBase64(String item) {
        return Item.decode(Base64.getDecoder().decode(item));
    }
}
