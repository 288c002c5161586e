package io.stave.server.cluster;

import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Struct;
import io.stave.server.cluster.wire.ControlClient;
import io.stave.server.cluster.wire.ControlMessage;
import io.stave.server.cluster.wire.ControlMessage.Empty;
import io.stave.server.cluster.wire.ControlRpc;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.replica.QuotaShares;
import io.stave.server.replica.QuotaShares.Report;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.service.Slots;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/** Keeps a node's {@link QuotaShares} current, by polling the shards' leaders for their usage. */
final class QuotaExchange {

    /** Returns the usage of the shards that the receiving node leads. Release 0.5 does not support it. */
    static final ControlRpc<Empty, Usage> USAGE = new ControlRpc<>("quota-usage", Empty::decode, Usage::decode);

    private final QuotaShares shares;
    private final ControlClient control;
    private final Supplier<List<Report>> local;
    private final Set<Endpoint> inFlight = ConcurrentHashMap.newKeySet();

    /** The peers that have rejected the last request. */
    private final Set<Endpoint> unsupported = ConcurrentHashMap.newKeySet();

    /** The reports of the shards that this node leads, as of the last tick. */
    private volatile Usage own = new Usage(List.of());

    /**
     * Creates the exchange.
     *
     * @param local supplies the reports of the shards that this node leads
     */
    QuotaExchange(QuotaShares shares, ControlClient control, Supplier<List<Report>> local) {
        this.shares = shares;
        this.control = control;
        this.local = local;
    }

    /** The response to {@link #USAGE}. */
    Usage usage() {
        return own;
    }

    /** Called once per second, with the peers to poll. */
    void tick(List<Endpoint> peers) {
        if (shares.quotas().isEmpty()) {
            return;
        }
        Usage here = new Usage(local.get());
        own = here;
        here.reports.forEach(shares::report);
        unsupported.retainAll(peers);
        for (Endpoint peer : peers) {
            if (inFlight.add(peer)) {
                var unused = control.ask(peer, USAGE, new Empty()).whenComplete((usage, failure) -> {
                    inFlight.remove(peer);
                    if (usage != null) {
                        unsupported.remove(peer);
                        usage.reports.forEach(shares::report);
                    } else if (ServiceException.cause(failure).getCause() == null) { // it has responded
                        unsupported.add(peer);
                    }
                });
            }
        }
        shares.setComplete(unsupported.isEmpty());
    }

    /** The usage of some shards. */
    record Usage(List<Report> reports) implements ControlMessage {

        @Override
        public Struct encode() {
            return Fields.of("shards", reports.stream().map(Usage::encode).toList());
        }

        private static Struct encode(Report report) {
            Struct.Builder bytes = Struct.newBuilder();
            report.bytes().forEach((namespace, used) -> bytes.putFields(namespace.name(), Fields.value(used)));
            return Fields.of("from", report.slots().from(), "to", report.slots().to(), "bytes", bytes.build());
        }

        static Usage decode(Struct fields) {
            return new Usage(
                    Fields.structs(fields, "shards").stream().map(Usage::report).toList());
        }

        private static Report report(Struct fields) {
            Struct named = Fields.struct(fields, "bytes");
            Map<Namespace, Long> bytes = new HashMap<>();
            named.getFieldsMap().keySet().forEach(name -> bytes.put(Namespace.of(name), Fields.number(named, name)));
            return new Report(new Slots((int) Fields.number(fields, "from"), (int) Fields.number(fields, "to")), bytes);
        }
    }
}
