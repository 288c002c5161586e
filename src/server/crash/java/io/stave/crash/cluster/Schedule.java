package io.stave.crash.cluster;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * A sequence of faults that is valid in any cluster state. Any subsequence is also a schedule, so a failing one can be
 * shrunk.
 *
 * @param clock the first node's clock offset when the cluster is created, in milliseconds
 * @param drift how much too fast that clock runs, in parts per thousand
 */
record Schedule(long clock, int drift, List<Entry> entries) {

    /** A node number that stands for the current leader. */
    private static final int LEADER = -1;

    /** Node numbers are below this and taken modulo the cluster size. It is divisible by 3, 4 and 5. */
    private static final int PLACES = 60;

    private static final int MAX_PAUSE = 1_200;
    private static final int MAX_AMOUNT = 1_000_000;
    private static final int MAX_CLOCK_OFFSET_MILLIS = 10_000_000;
    private static final String HEADER_SEPARATOR = ": ";
    private static final String END = "; ";

    /**
     * A scheduled fault.
     *
     * @param pause the delay before it, in milliseconds
     * @param amount a parameter whose meaning depends on the fault
     */
    record Entry(int pause, NemesisFault fault, int node, int amount) {

        private static Entry random(SplittableRandom random, NemesisFault fault) {
            int pause = random.nextInt(3) == 0 ? 0 : random.nextInt(MAX_PAUSE); // often several at once
            int node = random.nextInt(4) == 0 ? LEADER : random.nextInt(PLACES);
            return new Entry(pause, fault, node, random.nextInt(MAX_AMOUNT));
        }

        /** Resolves the target node. */
        int node(TestCluster cluster) {
            int member = cluster.operator.other(TestCluster.NO_NODE, node == LEADER ? amount : node);
            return node == LEADER ? cluster.leaderNow(member) : member;
        }

        private static Entry parse(String text) {
            String[] words = text.strip().split(" ");
            return new Entry(
                    Integer.parseInt(words[0]),
                    NemesisFault.valueOf(words[1]),
                    Integer.parseInt(words[2]),
                    Integer.parseInt(words[3]));
        }

        @Override
        public String toString() {
            return pause + " " + fault + " " + node + " " + amount;
        }
    }

    /** A cluster's initial settings, without any faults yet. */
    static Schedule founding(SplittableRandom random) {
        long clock = random.nextBoolean() ? 0 : random.nextInt(-MAX_CLOCK_OFFSET_MILLIS, MAX_CLOCK_OFFSET_MILLIS);
        int drift = random.nextBoolean() ? 0 : NemesisFault.drift(random.nextInt(Integer.MAX_VALUE));
        return new Schedule(clock, drift, List.of());
    }

    /**
     * Returns this schedule with one more round. Each round draws from a different subset of the faults, because
     * otherwise kills would erase the states that rare faults build up.
     *
     * @param maySplit whether the cluster may be split into shards
     * @param upgrades whether nodes start on an earlier release
     */
    Schedule withRound(SplittableRandom random, int length, boolean maySplit, boolean upgrades) {
        List<NemesisFault> faults = new ArrayList<>();
        for (NemesisFault fault : NemesisFault.values()) {
            if (NemesisFault.REPAIRS.contains(fault)) {
                faults.addAll(Collections.nCopies(fault.weight / 2, fault));
            } else if (upgrades && fault == NemesisFault.RESTART) {
                faults.addAll(Collections.nCopies(fault.weight, fault));
            } else if (random.nextBoolean()
                    && (maySplit || fault != NemesisFault.SPLIT_SHARD)
                    && (!upgrades || NemesisFault.DURING_UPGRADES.contains(fault))) {
                faults.addAll(Collections.nCopies(fault.weight, fault));
            }
        }
        List<Entry> more = new ArrayList<>(entries);
        for (int i = 0; i < length; i++) {
            more.add(Entry.random(random, faults.get(random.nextInt(faults.size()))));
        }
        NemesisFault ending = upgrades
                ? NemesisFault.RUN_WITHOUT_ONE_NODE
                : NemesisFault.ENDINGS.get(random.nextInt(NemesisFault.ENDINGS.size()));
        more.add(Entry.random(random, ending));
        return new Schedule(clock, drift, more);
    }

    static Schedule parse(String text) {
        String[] parts = text.split(HEADER_SEPARATOR);
        String[] founding = parts[0].strip().split(" ");
        return new Schedule(
                Long.parseLong(founding[0]),
                Integer.parseInt(founding[1]),
                Arrays.stream(parts[1].split(END)).map(Entry::parse).toList());
    }

    /**
     * The rounds, each ending with one of the {@link NemesisFault#ENDINGS}. After each, the cluster is healed and
     * checked.
     */
    List<Schedule> rounds() {
        List<Schedule> rounds = new ArrayList<>();
        for (int from = 0, to = 1; to <= entries.size(); to++) {
            if (to == entries.size() || NemesisFault.ENDINGS.contains(entries.get(to - 1).fault)) {
                rounds.add(new Schedule(clock, drift, entries.subList(from, to)));
                from = to;
            }
        }
        return rounds;
    }

    Schedule lastRound() {
        List<Schedule> rounds = rounds();
        return rounds.isEmpty() ? this : rounds.get(rounds.size() - 1);
    }

    /** Shrinks the schedule to what reproduces its violation. Returns it unchanged if the violation does not recur. */
    Schedule shortened(Predicate<Schedule> finds) {
        Schedule shortest = finds.test(lastRound()) ? lastRound() : this;
        if (shortest == this && (rounds().size() < 2 || !finds.test(this))) {
            return this;
        }
        for (int length = shortest.entries.size() / 2; length > 0; length /= 2) {
            for (int from = 0; from + length <= shortest.entries.size() && length < shortest.entries.size(); ) {
                Schedule part = shortest.without(from, from + length);
                if (finds.test(part)) {
                    shortest = part;
                } else {
                    from += length;
                }
            }
        }
        return shortest;
    }

    /** Extracts the failing schedule from a scenario's output. */
    static Schedule foundIn(String output) {
        return output.lines()
                .map(String::strip)
                .filter(line -> line.startsWith(NemesisScenario.FOUND))
                .findFirst()
                .map(line -> parse(line.substring(NemesisScenario.FOUND.length())))
                .orElseThrow();
    }

    /** Returns this schedule without the entries in {@code [from, to)}, keeping their pauses. */
    private Schedule without(int from, int to) {
        List<Entry> left = new ArrayList<>(entries.subList(0, from));
        int pause = entries.subList(from, to).stream().mapToInt(Entry::pause).sum();
        for (Entry entry : entries.subList(to, entries.size())) {
            left.add(new Entry(entry.pause + pause, entry.fault, entry.node, entry.amount));
            pause = 0;
        }
        return new Schedule(clock, drift, left);
    }

    /** Injects the faults of one round and waits until the cluster has recovered. */
    void play(TestCluster cluster, ClusterClients clients) throws IOException, InterruptedException {
        for (Entry entry : entries) {
            if (entry.fault == NemesisFault.OLD_COPY) {
                cluster.copy(entry.node(cluster));
                break;
            }
        }
        cluster.beginFaults();
        clients.throttle(false);
        for (Entry entry : entries) {
            TimeUnit.MILLISECONDS.sleep(entry.pause);
            clients.throttle(entry.fault.weight == 0);
            int node = entry.node(cluster);
            System.out.printf("  %tT %s %d%n", System.currentTimeMillis(), entry.fault, node); // to match the node logs
            entry.fault.make(cluster, node, entry.amount);
        }
        System.out.printf("  %tT cluster healed%n", System.currentTimeMillis());
        clients.throttle(true);
        cluster.heal(cluster.probes::allShowWitness);
        cluster.probes.awaitService(node -> false);
        cluster.tokens.check();
    }

    /** The format that {@link #parse} reads. */
    @Override
    public String toString() {
        return clock + " " + drift + HEADER_SEPARATOR
                + entries.stream().map(Entry::toString).collect(Collectors.joining(END));
    }
}
