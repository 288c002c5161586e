package io.stave.compare.result;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * One benchmark run: its environment and all measurements.
 *
 * @param facts the machine, versions and arguments, by name
 * @param peers the description of each peer, by name
 * @param measurements the measurements in execution order
 */
public record Run(Map<String, String> facts, Map<String, PeerFacts> peers, List<Measurement> measurements) {
    /**
     * The description of a peer.
     *
     * @param title the display name
     * @param version the store's version
     * @param forced the durability of a put in durable workloads, or "none"
     * @param unforced the durability of a put in other workloads
     * @param verifiesOnGet whether gets verify a checksum
     * @param zeroCopyGet the zero-copy variant of get
     * @param jvmFlags the JVM flags used for it
     * @param settings its settings, each with a reason
     */
    public record PeerFacts(
            String title,
            String version,
            String forced,
            String unforced,
            boolean verifiesOnGet,
            String zeroCopyGet,
            List<String> jvmFlags,
            List<String> settings) {
        private Map<String, Object> toTree() {
            Map<String, Object> tree = new LinkedHashMap<>();
            tree.put("title", title);
            tree.put("version", version);
            tree.put("forced", forced);
            tree.put("unforced", unforced);
            tree.put("verifiesOnGet", verifiesOnGet);
            tree.put("zeroCopyGet", zeroCopyGet);
            tree.put("jvmFlags", jvmFlags);
            tree.put("settings", settings);
            return tree;
        }

        private static PeerFacts fromTree(Map<?, ?> tree) {
            return new PeerFacts(
                    (String) tree.get("title"),
                    (String) tree.get("version"),
                    (String) tree.get("forced"),
                    (String) tree.get("unforced"),
                    (Boolean) tree.get("verifiesOnGet"),
                    (String) tree.get("zeroCopyGet"),
                    strings(tree.get("jvmFlags")),
                    strings(tree.get("settings")));
        }

        private static List<String> strings(Object list) {
            return ((List<?>) list).stream().map(String::valueOf).toList();
        }
    }

    /** A run that has not measured anything yet. */
    public static final Run NOTHING = new Run(Map.of(), Map.of(), List.of());

    private static final String PART_SEPARATOR = ": ";

    /** {@return how many rounds there were} */
    public int rounds() {
        return 1 + measurements.stream().mapToInt(Measurement::round).max().orElse(-1);
    }

    /**
     * Returns this run with one of its parts replaced. Each part has its own facts, whose names start with the part's.
     *
     * @param inPart selects the part's earlier measurements
     */
    public Run with(String part, Predicate<Measurement> inPart, Run later) {
        Map<String, String> allFacts = new LinkedHashMap<>(facts);
        allFacts.keySet().removeIf(name -> name.startsWith(part + PART_SEPARATOR));
        later.facts.forEach((name, value) -> allFacts.put(part + PART_SEPARATOR + name, value));
        List<Measurement> all = new ArrayList<>(measurements);
        all.removeIf(inPart);
        all.addAll(later.measurements);
        Map<String, PeerFacts> allPeers = new LinkedHashMap<>(peers);
        allPeers.putAll(later.peers);
        allPeers.keySet()
                .removeIf(peer -> all.stream().noneMatch(one -> one.peer().equals(peer)));
        return new Run(allFacts, allPeers, all);
    }

    /** {@return the facts of a part, or all facts if this run does not consist of parts} */
    public Map<String, String> factsOf(String part) {
        String prefix = part + PART_SEPARATOR;
        Map<String, String> own = new LinkedHashMap<>();
        facts.forEach((name, value) -> {
            if (name.startsWith(prefix) || !name.contains(PART_SEPARATOR)) {
                own.put(name.replace(prefix, ""), value);
            }
        });
        return own;
    }

    /** Replaces the file atomically. */
    public void write(Path file) throws IOException {
        Path beside = file.resolveSibling(file.getFileName() + ".new");
        Files.writeString(beside, toJson());
        Files.move(beside, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    }

    /** {@return the run as text} */
    public String toJson() throws IOException {
        Map<String, Object> tree = new LinkedHashMap<>();
        tree.put("facts", facts);
        Map<String, Object> peerTree = new LinkedHashMap<>();
        peers.forEach((name, peer) -> peerTree.put(name, peer.toTree()));
        tree.put("peers", peerTree);
        tree.put("measurements", measurements.stream().map(Measurement::toTree).toList());
        return Json.write(tree, true);
    }

    /** {@return the run in a file} */
    public static Run read(Path file) throws IOException {
        return fromJson(Files.readString(file));
    }

    /** {@return the run in a text} */
    public static Run fromJson(String json) throws IOException {
        Map<?, ?> tree = (Map<?, ?>) Json.read(json);
        Map<String, String> facts = new LinkedHashMap<>();
        ((Map<?, ?>) tree.get("facts")).forEach((name, value) -> facts.put((String) name, (String) value));
        Map<String, PeerFacts> peers = new LinkedHashMap<>();
        ((Map<?, ?>) tree.get("peers"))
                .forEach((name, value) -> peers.put((String) name, PeerFacts.fromTree((Map<?, ?>) value)));
        List<Measurement> measurements = new ArrayList<>();
        ((List<?>) tree.get("measurements")).forEach(one -> measurements.add(Measurement.fromTree(one)));
        return new Run(facts, peers, measurements);
    }
}
