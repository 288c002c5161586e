package io.stave.crash;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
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

    static Schedule random(SplittableRandom random, int length) {
        List<Entry> entries = new ArrayList<>();
        for (int i = 0; i < length; i++) {
            // Often several at once.
            int pause = random.nextInt(3) == 0 ? 0 : random.nextInt(LONGEST_PAUSE);
            int node = random.nextInt(LEADER, TestCluster.NODES);
            entries.add(new Entry(pause, any(random), node, random.nextInt(MOST_AMOUNT)));
        }
        return new Schedule(entries);
    }

    private static Move any(SplittableRandom random) {
        int number = random.nextInt(
                Arrays.stream(Move.values()).mapToInt(move -> move.weight).sum());
        for (Move move : Move.values()) {
            number -= move.weight;
            if (number < 0) {
                return move;
            }
        }
        throw new IllegalStateException();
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

    boolean has(Move move) {
        return entries.stream().anyMatch(entry -> entry.move == move);
    }

    void play(TestCluster cluster) throws IOException, InterruptedException {
        cluster.disturb();
        for (Entry entry : entries) {
            TimeUnit.MILLISECONDS.sleep(entry.pause);
            int node = entry.node == LEADER ? cluster.leaderNow(entry.amount % TestCluster.NODES) : entry.node;
            entry.move.make(cluster, node, entry.amount);
        }
    }

    /** As {@link #parse} reads it. */
    @Override
    public String toString() {
        return entries.stream().map(Entry::toString).collect(Collectors.joining(END));
    }
}
