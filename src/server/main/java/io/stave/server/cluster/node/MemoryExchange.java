package io.stave.server.cluster.node;

import com.google.protobuf.Struct;
import io.stave.server.cluster.node.PeerMemory.Known;
import io.stave.server.cluster.wire.ControlMessage;
import io.stave.server.cluster.wire.Fields;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The part of a heartbeat with which two nodes detect that one of them has lost Raft state. Each sends its own start
 * history and log positions, and those that it last saw from the other; see {@link PeerMemory}.
 *
 * @param sender the sender's start history and log positions; null if it sent none, as earlier releases do
 * @param receiver what the sender remembers of the receiver
 * @param receiverName the id of the intended receiver, since another node may have taken over its address
 */
public record MemoryExchange(@Nullable Known sender, Known receiver, String receiverName) implements ControlMessage {

    public static final MemoryExchange NONE = new MemoryExchange(null, Known.NOTHING, "");

    @Override
    public Struct encode() {
        return sender == null
                ? Fields.of()
                : Fields.of(
                        "memory",
                        Fields.concat(fields(sender), Fields.of("remembered", fields(receiver), "of", receiverName)));
    }

    public static MemoryExchange decode(Struct fields) {
        Struct memory = Fields.struct(fields, "memory");
        return new MemoryExchange(
                memory.containsFields("run") ? known(memory) : null,
                known(Fields.struct(memory, "remembered")),
                Fields.text(memory, "of"));
    }

    private static Struct fields(Known node) {
        Struct.Builder logs = Struct.newBuilder();
        node.logs().forEach((name, index) -> logs.putFields(name, Fields.value(index)));
        return Fields.of("run", node.run().number(), "ids", node.run().idsAsText(), "logs", logs.build());
    }

    private static Known known(Struct fields) {
        Map<String, Long> logs = new LinkedHashMap<>();
        Fields.struct(fields, "logs")
                .getFieldsMap()
                .forEach((name, last) -> logs.put(name, (long) last.getNumberValue()));
        return new Known(
                StartHistory.parse(String.valueOf(Fields.number(fields, "run")), Fields.text(fields, "ids")), logs);
    }
}
