package io.stave.engine.merge;

import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.segments.Segment;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Assigns each input of a round the dictionary that its copies get. A segment has only one, so inputs with different
 * dictionaries go to different outputs. Built by the merge thread before the round starts.
 */
final class RoundEncoding {

    /** What a round may write beyond a verbatim copy of its surviving records; see {@link OutputBudget}. */
    enum Growth {
        /** The round cannot recode its inputs for now, and keeps their dictionaries, so nothing is checked. */
        VERBATIM,
        /** Neither the inputs nor the outputs are compressed, so nothing is checked. */
        IMPOSSIBLE,
        /** The round recodes only to save space. */
        FORBIDDEN,
        /** The round decompresses or replaces stale dictionaries, and may use the space that puts may use. */
        ALLOWED
    }

    /**
     * Inputs that share their outputs.
     *
     * @param dictionary null for uncompressed outputs
     * @param trainedOn where the samples are, if the dictionary is new
     */
    record Group(@Nullable Dictionary dictionary, ValueSampler.@Nullable Sources trainedOn, Set<Segment> inputs) {

        boolean hasSamples(Segment input) {
            return trainedOn != null && trainedOn.contains(input);
        }
    }

    private final Map<@Nullable Dictionary, Group> groups = new LinkedHashMap<>();
    private final Growth growth;

    RoundEncoding(Growth growth) {
        this.growth = growth;
    }

    Growth growth() {
        return growth;
    }

    void add(List<Segment> inputs, @Nullable Dictionary dictionary, ValueSampler.@Nullable Sources trainedOn) {
        groups.computeIfAbsent(dictionary, unused -> new Group(dictionary, trainedOn, new HashSet<>()))
                .inputs
                .addAll(inputs);
    }

    boolean uses(Dictionary dictionary) {
        return groups.containsKey(dictionary);
    }

    /** The groups in order of creation. */
    List<Group> groups() {
        return List.copyOf(groups.values());
    }
}
