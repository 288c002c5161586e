package io.stave.cli;

import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;

/** Builds "did you mean" suggestions for mistyped commands and options. */
public final class Suggestion {

    /** Maps names used by other tools to our commands and options. */
    private static final Map<String, String> ALIASES = Map.ofEntries(
            Map.entry("set", "put"),
            Map.entry("rm", "delete"),
            Map.entry("remove", "delete"),
            Map.entry("ls", "scan"),
            Map.entry("list", "scan"),
            Map.entry("keys", "scan"),
            Map.entry("show", "info"),
            Map.entry("compact", "merge"),
            Map.entry("check", "verify"),
            Map.entry("backup", "checkpoint"),
            Map.entry("dump", "export"),
            Map.entry("load", "import"),
            Map.entry("run", "serve"),
            Map.entry("start", "serve"),
            Map.entry("top", "watch"),
            Map.entry("monitor", "watch"),
            Map.entry("-v", "--version"),
            Map.entry("--bind", "--host"),
            Map.entry("--listen", "--host"),
            Map.entry("--address", "--host"),
            Map.entry("--dir", "--data"),
            Map.entry("--directory", "--data"),
            Map.entry("--path", "--data"));

    private static final int MAX_SUGGESTIONS = 3;

    private Suggestion() {}

    /** Returns {@code "; did you mean …?"}, or an empty string if no name is similar. */
    public static String of(String typed, Collection<String> names) {
        String other = ALIASES.getOrDefault(typed, "");
        List<String> meant = names.contains(other) ? List.of(other) : withTheSameWords(typed, names);
        if (meant.isEmpty() || meant.size() > MAX_SUGGESTIONS) {
            meant = nearest(typed, names);
        }
        return meant.isEmpty() ? "" : "; did you mean " + String.join(" or ", meant) + "?";
    }

    /** Matches names with missing or extra words, such as {@code --port} for {@code --http-port}. */
    private static List<String> withTheSameWords(String typed, Collection<String> names) {
        List<String> words = words(typed);
        return names.stream()
                .filter(name -> name.startsWith("--") == typed.startsWith("--"))
                .filter(name -> haveSameWords(words, words(name)))
                .sorted()
                .toList();
    }

    private static boolean haveSameWords(List<String> some, List<String> others) {
        return !some.isEmpty() && !others.isEmpty() && (some.containsAll(others) || others.containsAll(some));
    }

    private static List<String> words(String name) {
        return Arrays.stream(name.split("-")).filter(word -> word.length() > 1).toList();
    }

    private static List<String> nearest(String typed, Collection<String> names) {
        String nearest = "";
        int min = typed.replace("-", "").length() / 2 + 1;
        for (String name : names) {
            int distance = distance(typed, name);
            if (distance < min) {
                min = distance;
                nearest = name;
            }
        }
        return nearest.isEmpty() ? List.of() : List.of(nearest);
    }

    /** Returns whether two names are close enough to differ only by a typo. */
    public static boolean isTypo(String typed, String name) {
        return distance(typed, name) <= 2;
    }

    /** Returns the edit distance, counting insertions, deletions, substitutions and adjacent transpositions. */
    private static int distance(String from, String to) {
        int[][] distance = new int[from.length() + 1][to.length() + 1];
        for (int i = 0; i <= from.length(); i++) {
            for (int j = 0; j <= to.length(); j++) {
                if (i == 0 || j == 0) {
                    distance[i][j] = i + j;
                    continue;
                }
                int changed = from.charAt(i - 1) == to.charAt(j - 1) ? 0 : 1;
                int min = Math.min(distance[i - 1][j], distance[i][j - 1]) + 1;
                min = Math.min(min, distance[i - 1][j - 1] + changed);
                boolean swapped = i > 1
                        && j > 1
                        && from.charAt(i - 1) == to.charAt(j - 2)
                        && from.charAt(i - 2) == to.charAt(j - 1);
                distance[i][j] = swapped ? Math.min(min, distance[i - 2][j - 2] + 1) : min;
            }
        }
        return distance[from.length()][to.length()];
    }
}
