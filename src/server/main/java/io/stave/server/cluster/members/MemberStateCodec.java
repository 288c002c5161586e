package io.stave.server.cluster.members;

import com.google.protobuf.Struct;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.service.MemberState;
import io.stave.server.service.MemberState.Data;
import io.stave.server.service.MemberState.Participation;

/** Encodes a member's state as the fields of a {@link ControlPlane} message. */
final class MemberStateCodec {

    private MemberStateCodec() {}

    static Struct encode(MemberState state) {
        return Fields.of(
                "node", state.node(),
                "answers", state.answers(),
                "leads", state.leads(),
                "term", state.term(),
                "applied", state.applied(),
                "behind", state.behind(),
                "behindMillis", state.behindMillis(),
                "clockMillis", state.clockMillis(),
                "usedBytes", state.usedBytes(),
                "freeBytes", state.freeBytes(),
                "shortOfSpace", state.shortOfSpace(),
                "data", state.data().name(),
                "comparedAt", state.comparedAt(),
                "problem", state.problem(),
                "http", state.http(),
                "redis", state.redis(),
                "release", state.release(),
                "replicas", state.replicas(),
                "ledReplicas", state.ledReplicas(),
                "handOffs", state.handOffs(),
                "refusedHandOffs", state.refusedHandOffs(),
                "region", state.region(),
                "votes", state.votes(),
                "warning", state.warning(),
                "participation", state.participation().name());
    }

    static MemberState decode(Struct fields) {
        return new MemberState(
                Fields.text(fields, "node"),
                Fields.isTrue(fields, "answers"),
                Fields.isTrue(fields, "leads"),
                Fields.number(fields, "term"),
                Fields.number(fields, "applied"),
                Fields.number(fields, "behind"),
                Fields.number(fields, "behindMillis"),
                Fields.number(fields, "clockMillis"),
                Fields.number(fields, "usedBytes"),
                Fields.number(fields, "freeBytes"),
                Fields.isTrue(fields, "shortOfSpace"),
                data(Fields.text(fields, "data")),
                Fields.number(fields, "comparedAt"),
                Fields.text(fields, "problem"),
                Fields.text(fields, "http"),
                Fields.text(fields, "redis"),
                Fields.text(fields, "release"),
                (int) Fields.number(fields, "replicas"),
                (int) Fields.number(fields, "ledReplicas"),
                (int) Fields.number(fields, "handOffs"),
                (int) Fields.number(fields, "refusedHandOffs"),
                Fields.text(fields, "region"),
                !fields.containsFields("votes") || Fields.isTrue(fields, "votes"),
                Fields.text(fields, "warning"),
                participation(fields));
    }

    private static Participation participation(Struct fields) {
        for (Participation known : Participation.values()) {
            if (known.name().equals(Fields.text(fields, "participation"))) {
                return known;
            }
        }
        // Earlier releases report only the problem.
        return Fields.text(fields, "problem").isEmpty() ? Participation.ACTIVE : Participation.STOPPED;
    }

    private static Data data(String name) {
        for (Data data : Data.values()) {
            if (data.name().equals(name)) {
                return data;
            }
        }
        return Data.NOT_COMPARED;
    }
}
