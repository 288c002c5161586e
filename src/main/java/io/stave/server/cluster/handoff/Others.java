package io.stave.server.cluster.handoff;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Struct;
import io.stave.server.cluster.group.HandOffWatch;
import io.stave.server.cluster.members.Members;
import io.stave.server.cluster.members.Report;
import io.stave.server.cluster.wire.Control;
import io.stave.server.cluster.wire.ControlClient;
import io.stave.server.cluster.wire.ControlServer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The other nodes, which keep copies of what this one has taken. */
public interface Others extends ControlClient, ControlServer {

    /** Those that answer. */
    List<Endpoint> answering();

    /**
     * Up to when a node has done with all writes that it has taken, or {@link HandOffWatch#UNSETTLED}; null if it does
     * not answer.
     */
    @Nullable
    Long settled(PeerId node);

    /** {@return the real ones} */
    static Others of(Members members, Control control) {
        return new Others() {
            @Override
            public List<Endpoint> answering() {
                return members.answering();
            }

            @Override
            public @Nullable Long settled(PeerId node) {
                Report said = members.answer(node);
                return said == null ? null : said.settled();
            }

            @Override
            public CompletableFuture<Struct> ask(Endpoint node, String what, Struct fields) {
                return control.ask(node, what, fields);
            }

            @Override
            public void serve(String what, Function<Struct, CompletableFuture<Struct>> service) {
                control.serve(what, service);
            }
        };
    }
}
