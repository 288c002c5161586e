package io.stave.server.cluster;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.Struct;
import io.stave.server.cluster.control.Recovery;
import io.stave.server.cluster.control.ShardInfoForm;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.handoff.HandOffDelivery;
import io.stave.server.cluster.handoff.HandOffs;
import io.stave.server.cluster.members.Invitation;
import io.stave.server.cluster.members.Members;
import io.stave.server.cluster.members.Membership;
import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.cluster.node.HandOffStore.Item;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.wire.Authority;
import io.stave.server.cluster.wire.Control;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.cluster.wire.Network;
import io.stave.server.service.MemberState;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ShardInfo;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/**
 * Speaks to a cluster in the name of one of its nodes, whose directory it reads: for the command line. If that node is
 * down, another one is asked.
 */
public final class ClusterClient implements AutoCloseable {

    private final Authority authority;
    private final NodeFile file;
    private final Network network;
    private final Control control;

    /**
     * Reads what a node knows of its cluster.
     *
     * @param data the server's data directory
     * @throws IOException if it is in none, or that cannot be read
     * @throws ServiceException if it was removed from it
     */
    public ClusterClient(Path data) throws IOException {
        Path root = NodeDirectory.of(data);
        NodeFile found = NodeFile.read(root);
        if (found == null) {
            throw new NoSuchFileException(
                    data.toString(), null, "no node of a cluster has run there; name its directory with --data");
        }
        if (found.state().isOut()) {
            throw new ServiceException(
                    Reason.UNAVAILABLE,
                    "the node in " + data + " belongs to its cluster no more; ask where a node runs that does");
        }
        this.file = found;
        this.authority = Authority.read(root);
        this.network = new Network(null, authority.issue(file.self().getIp()).forClient());
        this.control = new Control(network);
    }

    /** The node whose directory this is, and then the others that it knows. */
    private List<PeerId> nodes() {
        List<PeerId> nodes = new ArrayList<>(file.members());
        nodes.remove(file.self());
        nodes.add(0, file.self());
        return nodes;
    }

    private Struct ask(String name, Struct fields) {
        ServiceException last = new ServiceException(Reason.UNAVAILABLE, "the directory names no node");
        for (PeerId node : nodes()) {
            try {
                return control.ask(node.getEndpoint(), name, fields).join();
            } catch (CompletionException e) {
                if (!(e.getCause() instanceof ServiceException refusal)) {
                    throw e;
                }
                last = refusal;
                if (refusal.getCause() == null) {
                    break; // it has answered: the others would say the same
                }
            }
        }
        throw last;
    }

    /** {@return how each member is, in the order of their names} */
    public List<MemberState> members() {
        return Members.read(ask(Members.MEMBERS, Fields.of()));
    }

    /** {@return what to give to a node that is to join, good for a day} */
    public String invite() {
        return invite("");
    }

    /** Names the first node that answers for the new one to ask, but not the one that is to leave. */
    private String invite(String leaving) {
        PeerId contact = nodes().stream()
                .filter(node -> !node.toString().equals(leaving) && answers(node))
                .findFirst()
                .orElse(file.self());
        return Invitation.of(authority, contact, leaving, Instant.now()).toString();
    }

    private boolean answers(PeerId node) {
        return control.ask(node.getEndpoint(), Members.MEMBERS, Fields.of())
                .handle((answer, failure) -> failure == null)
                .join();
    }

    /**
     * {@return what to give to a node that is to take the place of a member, which leaves when the new one has the
     * data}
     *
     * @param member {@code host:port}
     */
    public String inviteInPlaceOf(String member) {
        Struct known = ask(Membership.FIND, Fields.of("name", member));
        return invite(Fields.text(known, "name"));
    }

    /**
     * Removes a member. If there are shards, its replicas move to others first, and it leaves when it has none.
     *
     * @param member {@code host:port}
     * @return whether it was removed at once
     */
    public boolean remove(String member) {
        return !ask(Membership.REMOVE, Fields.of("name", member)).containsFields("left");
    }

    /** {@return of how many shards a member has a replica} */
    public long replicas(String member) {
        return shards().stream().filter(shard -> shard.nodes().contains(member)).count();
    }

    /**
     * {@return whether the leader says that a node is no member; false while none can be reached}
     *
     * <p>What other nodes know does not count: one that joins knows of no members, and one that has left counts itself.
     *
     * @param member {@code host:port}
     */
    public boolean hasLeft(String member) {
        for (PeerId node : nodes()) {
            try {
                Struct unused = askMember(node.toString(), Membership.FIND, Fields.of("name", member));
                return false;
            } catch (ServiceException refusal) {
                if (String.valueOf(refusal.getMessage()).startsWith(Membership.NO_SUCH_NODE)) {
                    return true;
                }
            }
        }
        return false;
    }

    /** {@return the shards that have data, and where their replicas are} */
    public List<ShardInfo> shards() {
        return ShardInfoForm.decode(ask(Membership.SHARDS, Fields.of()));
    }

    /**
     * {@return writes that a member took without a leader, and that came too late to be applied; the first of them if
     * there are many}
     *
     * @param member {@code host:port}
     */
    public List<Item> handOffs(String member) {
        return Fields.texts(askMember(member, HandOffDelivery.LIST, Fields.of()), HandOffDelivery.LIST).stream()
                .map(HandOffs::decode)
                .toList();
    }

    /**
     * Decides about one of them.
     *
     * @param member that has it
     * @param apply whether it is written over what is there; else it is forgotten
     * @return whether the member had it
     */
    public boolean decide(String member, Item item, boolean apply) {
        return Fields.isTrue(
                askMember(member, HandOffDelivery.DECIDE, Fields.of("id", item.id(), "apply", apply)), "done");
    }

    private Struct askMember(String member, String name, Struct fields) {
        try {
            return control.ask(PeerId.parsePeer(member).getEndpoint(), name, fields)
                    .join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof ServiceException refusal ? refusal : e;
        }
    }

    /** {@return what a node that was removed has taken without a leader, and the cluster never got; else null} */
    public static @Nullable List<Item> handOffsOfRemoved(Path data) throws IOException {
        Path root = NodeDirectory.of(data);
        NodeFile file = NodeFile.read(root);
        if (file == null || !file.state().isOut()) {
            return null;
        }
        Path store = NodeContext.handOffs(root);
        return Files.exists(store) ? HandOffStore.read(store, Integer.MAX_VALUE) : List.of();
    }

    /**
     * Has the data spread over at least so many shards, which takes a while. From then on, keys that are used together
     * have to lie in one slot.
     */
    public void divide(int shards) {
        Struct unused = ask(Membership.DIVIDE, Fields.of("count", shards));
    }

    /**
     * What is known of nodes that are lost, and what the cluster would lose if it went on without them.
     *
     * @param nodes that answer
     * @param lost the others
     * @param last when what was written that is here, in milliseconds since 1970
     * @param missing how many entries of the log the others had more when they were last heard, at least
     * @param silentMillis how long ago that was
     * @param shards the numbers of those of which no replica is left
     */
    public record Loss(
            List<String> nodes, List<String> lost, long last, long missing, long silentMillis, List<String> shards) {}

    /**
     * Has the cluster go on without the nodes that do not answer; they never take part again.
     *
     * @param confirmed whether this is to be done; else it is only said what it would cost
     */
    public Loss recover(boolean confirmed) {
        Struct found = ask(Recovery.RECOVER, Fields.of("confirmed", confirmed));
        return new Loss(
                Fields.texts(found, "nodes"),
                Fields.texts(found, "lost"),
                Fields.number(found, "last"),
                Fields.number(found, "missing"),
                Fields.number(found, "silent"),
                Fields.texts(found, "shards"));
    }

    /**
     * Makes another region the primary one. Its nodes then begin to vote one after the other, and those of the former
     * one end it.
     */
    public void primary(String region) {
        Struct unused = ask(Membership.PRIMARY, Fields.of("region", region));
    }

    @Override
    public void close() {
        network.close();
    }
}
