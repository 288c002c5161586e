package io.stave.simulation;

import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.stream.Stream;

/** A temporary directory on the real disk, for the commands and the methods that take a path. */
final class RealFiles {

    interface Task {
        void run(RealFiles files) throws IOException;
    }

    private final Path root;

    private RealFiles(Path root) {
        this.root = root;
    }

    /** Runs on a thread that is not controlled, since real files have real threads. The simulation stands still. */
    static void use(Task task) {
        Throwable[] failure = new Throwable[1];
        try {
            Background.start(() -> {
                        RealFiles files = new RealFiles(Files.createTempDirectory("stave-simulation"));
                        try {
                            task.run(files);
                        } catch (AssertionError e) {
                            failure[0] = e;
                        } finally {
                            files.delete();
                        }
                    })
                    .join();
        } catch (Exception e) {
            throw new AssertionError(e);
        }
        if (failure[0] instanceof AssertionError error) {
            throw error;
        }
    }

    Path path(String name) {
        return root.resolve(name);
    }

    Path copyOf(SimulatedDirectory files, String name) throws IOException {
        Path directory = Files.createDirectory(path(name));
        for (String file : files.list()) {
            Files.write(directory.resolve(file), files.content(file));
        }
        return directory;
    }

    private void delete() throws IOException {
        try (Stream<Path> paths = Files.walk(root)) {
            for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        }
    }
}
