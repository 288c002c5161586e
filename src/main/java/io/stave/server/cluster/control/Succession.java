package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Decides who begins or ends to vote next in a group, so that it answers as long as most of those do that had the data
 * before: a node begins only if the group could do without it at once, and one that is lost ends before another takes
 * its place. With one that is lost four would need all the others, though any two of three had been enough.
 */
final class Succession {

    /**
     * A change of those who vote.
     *
     * @param begins whether the member begins to vote; else it ends
     */
    record Step(PeerId member, boolean begins) {}

    private Succession() {}

    /**
     * Says what to change; null if nothing is to be changed, or has to wait.
     *
     * @param voters who votes now
     * @param wanted who is to vote, and has a replica, whatever that has
     * @param lost who does not answer, or has lost its data
     * @param ready who of those that are to vote has the data
     */
    static @Nullable Step next(
            Collection<PeerId> voters, Collection<PeerId> wanted, Collection<PeerId> lost, Collection<PeerId> ready) {
        Step step = change(voters, wanted, lost, ready);
        if (step == null || step.begins()) {
            return step;
        }
        List<PeerId> others =
                voters.stream().filter(member -> !member.equals(step.member())).toList();
        // Which of them are lost may only look so: the group still decides.
        return 2 * others.stream().filter(lost::contains).count() < others.size() ? step : null;
    }

    private static @Nullable Step change(
            Collection<PeerId> voters, Collection<PeerId> wanted, Collection<PeerId> lost, Collection<PeerId> ready) {
        List<PeerId> leaving =
                voters.stream().filter(member -> !wanted.contains(member)).toList();
        List<PeerId> leavingFirst = leaving.stream().filter(lost::contains).toList();
        List<PeerId> coming = wanted.stream()
                .filter(member -> !voters.contains(member) && !lost.contains(member))
                .toList();
        List<PeerId> next = coming.stream().filter(ready::contains).toList();
        if (!next.isEmpty() && !leavingFirst.isEmpty()) {
            return new Step(leavingFirst.get(0), false);
        }
        if (!next.isEmpty() && canDoWithout(voters, lost)) {
            return new Step(next.get(0), true);
        }
        long staying = voters.stream()
                .filter(member -> wanted.contains(member) && !lost.contains(member))
                .count();
        // With fewer a write would be on too few disks, or wait for those that are lost: they may come back.
        return coming.isEmpty() && !leaving.isEmpty() && voters.size() > wanted.size() && staying > wanted.size() / 2
                ? new Step((leavingFirst.isEmpty() ? leaving : leavingFirst).get(0), false)
                : null;
    }

    /** Whether a group with one voter more would answer without that one, as long as the present ones do. */
    private static boolean canDoWithout(Collection<PeerId> voters, Collection<PeerId> lost) {
        long answering =
                voters.stream().filter(member -> !lost.contains(member)).count();
        // Two need each other, and there is no other way from one to three.
        return voters.size() == 1 || answering > (voters.size() + 1) / 2;
    }
}
