package io.stave.server.cluster.wire;

import com.google.protobuf.Struct;
import java.util.function.Function;

/**
 * One kind of {@link ControlPlane} request: its name on the wire, and the types of its request and response.
 *
 * @param request decodes a request
 * @param response decodes a response
 */
public record ControlRpc<Q extends ControlMessage, R extends ControlMessage>(
        String name, Function<Struct, Q> request, Function<Struct, R> response) {

    @Override
    public String toString() {
        return name;
    }
}
