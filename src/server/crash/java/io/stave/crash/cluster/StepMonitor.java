package io.stave.crash.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Observes which {@link Steps} the nodes of a cluster take, and holds a node before a chosen step. */
final class StepMonitor {

    private final List<TestNode> nodes;
    private int rounds;

    StepMonitor(List<TestNode> nodes) {
        this.nodes = nodes;
    }

    /** Makes every node record its steps. */
    void begin() throws IOException {
        for (TestNode node : nodes) {
            Path unused = Files.writeString(node.switches().resolve(Steps.NOTED), "");
        }
    }

    /** Stops recording and returns each step with its highest count on any node. */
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

    /** Makes every node block just before the nth occurrence of any of these steps. */
    void hold(Map<String, Integer> steps) throws IOException {
        List<String> orders = steps.entrySet().stream()
                .map(step -> Steps.order(step.getKey(), step.getValue()))
                .collect(Collectors.toList());
        orders.add("round " + rounds++); // resets the nodes' counts
        for (TestNode node : nodes) {
            Path unused = Files.write(node.switches().resolve(Steps.HOLD), orders);
        }
    }

    /** A node, and the step before which it is held. */
    record Held(int node, String step) {}

    /** The first node that is currently held, or null. */
    @Nullable
    Held held() throws IOException {
        for (int node = 0; node < nodes.size(); node++) {
            Path file = nodes.get(node).switches().resolve(Steps.HELD);
            String step = Files.exists(file) ? Files.readString(file) : "";
            if (!step.isEmpty()) {
                return new Held(node, step);
            }
        }
        return null;
    }

    /** Lets a node continue to its next hold point. */
    void pass(Held held) throws IOException {
        nodes.get(held.node).turnOff(Steps.HELD);
    }

    /** Releases all nodes. */
    void release() throws IOException {
        for (TestNode node : nodes) {
            node.turnOff(Steps.HOLD, Steps.HELD);
        }
    }
}
