package io.stave.crash.cluster;

import io.stave.crash.byteman.Rules;
import io.stave.crashtest.runner.Byteman;
import io.stave.crashtest.runner.Rule;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;

/** The Byteman rules that are loaded into cluster nodes. */
final class ClusterRules {

    private ClusterRules() {}

    static List<Rule> all() throws IOException {
        return Rules.under(Path.of("src/server/crash"));
    }

    /** JVM options that load the rules whose names start with {@code prefix}. */
    static List<String> options(String prefix, Path scratch) throws IOException, URISyntaxException {
        String script = all().stream()
                .filter(rule -> rule.name().startsWith(prefix))
                .map(Rule::text)
                .collect(Collectors.joining());
        if (script.isEmpty()) {
            throw new IllegalArgumentException("no cluster rule starts with '" + prefix + "'");
        }
        return Byteman.agentOptions(script, scratch);
    }
}
