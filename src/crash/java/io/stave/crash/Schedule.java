package io.stave.crash;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * Moves in their order, whatever the state of the cluster: any part of a schedule is one too, so that one that has
 * found a fault can be shortened.
 */
record Schedule(List<Entry> entries) {

    /** In the place of a node: the one that leads then. */
    private static final int LEADER = -1;

    /** Members are counted round and round up to this, which three, four and five divide. */
    private static final int PLACES = 60;

    private static final int LONGEST_PAUSE = 1_200;
    private static final int MOST_AMOUNT = 1_000_000;
    private static final String END = "; ";

    /**
     * One of them.
     *
     * @param pause before it, in milliseconds
     * @param amount what it means depends on the move
     */
    record Entry(int pause, Move move, int node, int amount) {

        private static Entry random(SplittableRandom random, Move move) {
            int pause = random.nextInt(3) == 0 ? 0 : random.nextInt(LONGEST_PAUSE); // often several at once
            int node = random.nextInt(4) == 0 ? LEADER : random.nextInt(PLACES);
            return new Entry(pause, move, node, random.nextInt(MOST_AMOUNT));
        }

        /** The node that it is about now. */
        int node(TestCluster cluster) {
            int member = cluster.operator.other(TestCluster.NOBODY, node == LEADER ? amount : node);
            return node == LEADER ? cluster.leaderNow(member) : member;
        }

        private static Entry parse(String text) {
            String[] words = text.strip().split(" ");
            return new Entry(
                    Integer.parseInt(words[0]),
                    Move.valueOf(words[1]),
                    Integer.parseInt(words[2]),
                    Integer.parseInt(words[3]));
        }

        @Override
        public String toString() {
            return pause + " " + move + " " + node + " " + amount;
        }
    }

    /**
     * Draws from a part of the moves, which is another one each time: among all of them, kills would wipe out whatever
     * the rare ones have built up.
     */
    static Schedule random(SplittableRandom random, int length) {
        List<Move> moves = new ArrayList<>();
        for (Move move : Move.values()) {
            if (Move.CURES.contains(move)) {
                moves.addAll(Collections.nCopies(move.weight / 2, move));
            } else if (random.nextBoolean()) {
                moves.addAll(Collections.nCopies(move.weight, move));
            }
        }
        List<Entry> entries = new ArrayList<>();
        for (int i = 0; i < length; i++) {
            entries.add(Entry.random(random, moves.get(random.nextInt(moves.size()))));
        }
        entries.add(Entry.random(random, Move.ENDINGS.get(random.nextInt(Move.ENDINGS.size()))));
        return new Schedule(entries);
    }

    static Schedule parse(String text) {
        return new Schedule(Arrays.stream(text.split(END)).map(Entry::parse).toList());
    }

    /** The one that a trial has named as the last before something was wrong. */
    static Schedule foundIn(String output) {
        return output.lines()
                .map(String::strip)
                .filter(line -> line.startsWith(NemesisTrial.FOUND))
                .findFirst()
                .map(line -> parse(line.substring(NemesisTrial.FOUND.length())))
                .orElseThrow();
    }

    /** The same without the entries from one to before another; their pauses stay. */
    Schedule without(int from, int to) {
        List<Entry> left = new ArrayList<>(entries.subList(0, from));
        int pause = entries.subList(from, to).stream().mapToInt(Entry::pause).sum();
        for (Entry entry : entries.subList(to, entries.size())) {
            left.add(new Entry(entry.pause + pause, entry.move, entry.node, entry.amount));
            pause = 0;
        }
        return new Schedule(left);
    }

    /** Makes the moves, and waits until all is well again. */
    void play(TestCluster cluster, ClusterClients clients) throws IOException, InterruptedException {
        for (Entry entry : entries) {
            if (entry.move == Move.OLD_COPY) {
                cluster.copy(entry.node(cluster));
                break;
            }
        }
        cluster.disturb();
        clients.rest(false);
        for (Entry entry : entries) {
            TimeUnit.MILLISECONDS.sleep(entry.pause);
            clients.rest(entry.move.weight == 0);
            int node = entry.node(cluster);
            System.out.printf("  %tT %s %d%n", System.currentTimeMillis(), entry.move, node); // beside the nodes' logs
            entry.move.make(cluster, node, entry.amount);
        }
        System.out.printf("  %tT all is healed%n", System.currentTimeMillis());
        clients.rest(true);
        cluster.heal(cluster.probes::allShowWitness);
        cluster.probes.awaitService(node -> false);
        cluster.tokens.judge();
    }

    /** As {@link #parse} reads it. */
    @Override
    public String toString() {
        return entries.stream().map(Entry::toString).collect(Collectors.joining(END));
    }
}
