package io.stave.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.lang.reflect.Method;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import javax.tools.Diagnostic;
import javax.tools.DiagnosticCollector;
import javax.tools.JavaCompiler;
import javax.tools.JavaFileObject;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;

/** Compiles and runs the code examples of a documentation page. */
final class ExampleCode {

    private ExampleCode() {}

    /** Compiles a class, allowing no warnings, runs its main method and returns the output. */
    static String run(Path directory, String className, String source, Path argument) throws Exception {
        Path classes = compile(directory, className, source);
        PrintStream out = System.out;
        ClassLoader contextLoader = Thread.currentThread().getContextClassLoader();
        ByteArrayOutputStream printed = new ByteArrayOutputStream();
        try (URLClassLoader loader =
                        new URLClassLoader(new URL[] {classes.toUri().toURL()}, ExampleCode.class.getClassLoader());
                PrintStream capture = new PrintStream(printed, true, StandardCharsets.UTF_8)) {
            Method main = loader.loadClass(className).getDeclaredMethod("main", String[].class);
            main.setAccessible(true);
            System.setOut(capture);
            Thread.currentThread().setContextClassLoader(loader);
            main.invoke(null, (Object) new String[] {argument.toString()});
        } finally {
            System.setOut(out);
            Thread.currentThread().setContextClassLoader(contextLoader);
        }
        return printed.toString(StandardCharsets.UTF_8);
    }

    private static Path compile(Path directory, String className, String source) throws Exception {
        Path file = Files.writeString(directory.resolve(className + ".java"), source);
        Path classes = Files.createDirectory(directory.resolve("classes"));
        JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
        DiagnosticCollector<JavaFileObject> diagnostics = new DiagnosticCollector<>();
        try (StandardJavaFileManager files =
                compiler.getStandardFileManager(diagnostics, null, StandardCharsets.UTF_8)) {
            List<String> options = List.of(
                    "--release",
                    "17",
                    "-proc:none",
                    "-Xlint:all,-path",
                    "-d",
                    classes.toString(),
                    "-classpath",
                    System.getProperty("java.class.path"));
            boolean compiled = compiler.getTask(null, files, diagnostics, options, null, files.getJavaFileObjects(file))
                    .call();
            List<Diagnostic<? extends JavaFileObject>> ofTheExample = diagnostics.getDiagnostics().stream()
                    .filter(diagnostic -> diagnostic.getSource() != null)
                    .toList();
            assertTrue(compiled, () -> diagnostics.getDiagnostics().toString());
            assertEquals(List.of(), ofTheExample);
        }
        return classes;
    }
}
