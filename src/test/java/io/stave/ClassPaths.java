package io.stave;

import java.io.File;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Builds class paths for child JVMs. */
public final class ClassPaths {

    private ClassPaths() {}

    /** Returns the minimal class path that contains these classes. */
    public static String of(Class<?>... types) {
        return Stream.of(types).map(ClassPaths::location).distinct().collect(Collectors.joining(File.pathSeparator));
    }

    private static String location(Class<?> type) {
        try {
            return Path.of(type.getProtectionDomain()
                            .getCodeSource()
                            .getLocation()
                            .toURI())
                    .toString();
        } catch (URISyntaxException e) {
            throw new IllegalStateException(e);
        }
    }
}
