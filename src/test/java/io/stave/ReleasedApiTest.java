package io.stave;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import io.micrometer.core.instrument.binder.MeterBinder;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.spi.ToolProvider;
import org.junit.jupiter.api.Test;

/**
 * Tests binary compatibility: a program compiled against a release runs on every later release.
 * {@code released/api.txt} holds the released public API as printed by {@code javap -public}; its entries must never
 * change.
 */
class ReleasedApiTest {

    /** Interfaces that applications implement; a new abstract method would break them. */
    private static final Set<String> IMPLEMENTED_BY_USERS = Set.of(
            "io.stave.Batch$Visitor",
            "io.stave.RecoveryProgress",
            "io.stave.StoreListener",
            "io.stave.StoredRecord$Visitor",
            "io.stave.ValueReader");

    @Test
    void everyReleasedSignatureStillExists() throws IOException {
        Map<String, PublicType> released = released();
        Map<String, PublicType> current = current(released.keySet());
        Set<String> missing = new TreeSet<>();
        released.forEach((name, then) -> {
            PublicType now = current.get(name);
            if (now == null || !now.header.startsWith(then.header)) {
                missing.add(then.header);
            } else {
                then.members.stream()
                        .filter(member -> !now.has(member))
                        .forEach(member -> missing.add(name + ": " + member));
            }
        });

        assertFalse(released.isEmpty());
        assertEquals(Set.of(), missing);
    }

    @Test
    void interfacesThatUsersImplementGainNoAbstractMethods() throws IOException {
        Map<String, PublicType> released = released();
        Set<String> added = new TreeSet<>();
        current(IMPLEMENTED_BY_USERS).forEach((name, now) -> {
            Set<String> then = Set.copyOf(released.get(name).members);
            now.members.stream()
                    .filter(member -> member.startsWith("public abstract") && !then.contains(member))
                    .forEach(member -> added.add(name + ": " + member));
        });

        assertEquals(Set.of(), added);
    }

    /** A class or interface: its header without the brace, and its members. */
    private record PublicType(String header, List<String> members) {

        /** Whether the member exists; an abstract interface method may have become a default method. */
        boolean has(String member) {
            return members.contains(member) || members.contains(member.replace("public abstract ", "public default "));
        }
    }

    private static Map<String, PublicType> released() throws IOException {
        try (InputStream api = ReleasedApiTest.class.getResourceAsStream("/released/api.txt")) {
            return types(new String(api.readAllBytes(), UTF_8));
        }
    }

    private static Map<String, PublicType> current(Set<String> names) {
        List<String> arguments =
                new ArrayList<>(List.of("-public", "-cp", ClassPaths.of(Stave.class, MeterBinder.class)));
        arguments.addAll(names);
        StringWriter printed = new StringWriter();
        PrintWriter out = new PrintWriter(printed);
        ToolProvider javap = ToolProvider.findFirst("javap").orElseThrow();
        javap.run(out, out, arguments.toArray(String[]::new));
        return types(printed.toString());
    }

    private static Map<String, PublicType> types(String printed) {
        Map<String, PublicType> types = new LinkedHashMap<>();
        PublicType type = new PublicType("", new ArrayList<>());
        for (String line : printed.lines().toList()) {
            if (line.startsWith("  ")) {
                type.members.add(line.strip().replace("synchronized ", "")); // an implementation detail
            } else if (line.endsWith(" {")) {
                type = new PublicType(line.substring(0, line.length() - 2), new ArrayList<>());
                if (line.startsWith("public ")) {
                    types.put(line.replaceFirst(".* (class|interface) ([^ <]+).*", "$2"), type);
                }
            }
        }
        return types;
    }
}
