package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.entity.PeerId;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The members with which a Raft group starts. */
public record GroupMembers(List<PeerId> voters, List<PeerId> learners) {

    public static GroupMembers alone(PeerId voter) {
        return new GroupMembers(List.of(voter), List.of());
    }

    /** The inverse of {@link #names}; null if a name is malformed. */
    public static @Nullable GroupMembers parse(List<String> names) {
        Configuration parsed = new Configuration();
        return parsed.parse(String.join(",", names))
                ? new GroupMembers(parsed.listPeers(), parsed.listLearners())
                : null;
    }

    /** The format in which log entries store the members. */
    public List<String> names() {
        return List.of(configuration().toString().split(","));
    }

    public boolean contains(PeerId node) {
        return voters.contains(node) || learners.contains(node);
    }

    Configuration configuration() {
        return new Configuration(voters, learners);
    }
}
