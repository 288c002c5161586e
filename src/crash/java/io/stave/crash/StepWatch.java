package io.stave.crash;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Learns from the nodes of a cluster which {@link Steps} they take, and holds one of them before a step. */
final class StepWatch {

    private final List<TestNode> nodes;

    StepWatch(List<TestNode> nodes) {
        this.nodes = nodes;
    }

    /** Has each node note its steps from now on. */
    void begin() throws IOException {
        for (TestNode node : nodes) {
            Path unused = Files.writeString(node.switches().resolve(Steps.NOTED), "");
        }
    }

    /** Ends that, and returns the steps of all nodes, and how often the one has taken each that did so most. */
    Map<String, Long> end() throws IOException {
        Map<String, Long> steps = new TreeMap<>();
        for (TestNode node : nodes) {
            Path file = node.switches().resolve(Steps.NOTED);
            Files.readAllLines(file).stream()
                    .collect(Collectors.groupingBy(step -> step, Collectors.counting()))
                    .forEach((step, times) -> steps.merge(step, times, Math::max));
            Files.delete(file);
        }
        return steps;
    }

    /** Has the first node stop that comes to a step for the nth time, just before it. */
    void hold(String step, int nth) throws IOException {
        for (TestNode node : nodes) {
            Path unused = Files.writeString(node.switches().resolve(Steps.HOLD), Steps.order(step, nth));
        }
    }

    /** The number of the node that is held now, or {@link TestCluster#NOBODY}. */
    int held() {
        return IntStream.range(0, nodes.size())
                .filter(node -> Files.exists(nodes.get(node).switches().resolve(Steps.HELD)))
                .findFirst()
                .orElse(TestCluster.NOBODY);
    }

    /** Lets the node go on that is held, and all others. */
    void release() throws IOException {
        for (TestNode node : nodes) {
            node.turnOff(Steps.HOLD, Steps.HELD);
        }
    }
}
