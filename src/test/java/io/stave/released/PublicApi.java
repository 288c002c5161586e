package io.stave.released;

import static java.lang.reflect.Modifier.isAbstract;
import static java.lang.reflect.Modifier.isFinal;
import static java.lang.reflect.Modifier.isProtected;
import static java.lang.reflect.Modifier.isPublic;
import static java.lang.reflect.Modifier.isStatic;
import static java.util.stream.Collectors.joining;

import java.io.IOException;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.lang.reflect.Type;
import java.lang.reflect.TypeVariable;
import java.net.URISyntaxException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Lists a public API, and compares it with a released listing. A listing has the name of each type, followed by
 * indented facts that programs may rely on. A compatible change only adds facts, with one exception: the
 * {@code abstract} methods that a subtype must implement may only become fewer.
 *
 * <p>This file depends only on the JDK, because the Kafka adapter's tests run it as a source-file program.
 */
public final class PublicApi {

    private static final String INDENT = "  ";
    private static final String ABSTRACT = "abstract ";
    private static final String EXTENSIBLE = "extensible";

    private final Map<String, Set<String>> facts = new TreeMap<>();

    private PublicApi() {}

    /**
     * Prints the current listing, or the incompatible changes and exits with 1.
     *
     * @param arguments the released listing, and any class of each package that it may not have yet
     */
    public static void main(String[] arguments) throws IOException, URISyntaxException {
        List<String> released = Files.readAllLines(Path.of(arguments[0]));
        PublicApi api = ofPackagesIn(
                Stream.concat(Stream.of(arguments).skip(1), released.stream()).toList());
        List<String> breaks = api.breaks(released);
        if (!breaks.isEmpty()) {
            breaks.forEach(System.err::println);
            System.exit(1);
        }
        api.lines().forEach(System.out::println);
    }

    /** Lists the current API of the packages that occur in a listing. */
    static PublicApi ofPackagesIn(List<String> listing) throws IOException, URISyntaxException {
        PublicApi api = new PublicApi();
        Set<String> packages = new TreeSet<>();
        for (String line : listing) {
            Optional<Class<?>> known = line.startsWith(INDENT) ? Optional.empty() : load(line);
            if (known.isPresent() && packages.add(known.get().getPackageName())) {
                api.addPackageOf(known.get());
            }
        }
        return api;
    }

    /** Searches only the jar or directory of this class, because tests share its package. */
    private void addPackageOf(Class<?> known) throws IOException, URISyntaxException {
        Path location = Path.of(
                known.getProtectionDomain().getCodeSource().getLocation().toURI());
        try (FileSystem jar = Files.isDirectory(location) ? null : FileSystems.newFileSystem(location);
                Stream<Path> files = Files.list((jar == null ? location : jar.getPath("/"))
                        .resolve(known.getPackageName().replace('.', '/')))) {
            files.map(file -> known.getPackageName() + "." + file.getFileName())
                    .filter(name -> name.endsWith(".class"))
                    .map(name -> load(name.replaceFirst("\\.class$", "")).orElseThrow())
                    .filter(PublicApi::isVisible)
                    .forEach(type -> facts.put(type.getName(), factsOf(type)));
        }
    }

    List<String> lines() {
        List<String> lines = new ArrayList<>();
        facts.forEach((type, ofType) -> {
            lines.add(type);
            ofType.forEach(fact -> lines.add(INDENT + fact));
        });
        return lines;
    }

    /** Returns the changes that would break a program compiled against the released listing. */
    List<String> breaks(List<String> listing) {
        Map<String, Set<String>> released = new TreeMap<>();
        Set<String> ofType = new TreeSet<>();
        for (String line : listing) {
            if (line.startsWith(INDENT)) {
                ofType.add(line.strip());
            } else {
                ofType = new TreeSet<>();
                released.put(line, ofType);
            }
        }
        List<String> breaks = new ArrayList<>();
        released.forEach((type, then) -> {
            Set<String> now = facts.get(type);
            if (now == null) {
                breaks.add(type + " was removed");
                return;
            }
            then.stream()
                    .filter(fact -> !fact.startsWith(ABSTRACT) && !now.contains(fact))
                    .forEach(fact -> breaks.add(type + " lost: " + fact));
            now.stream()
                    .filter(fact -> fact.startsWith(ABSTRACT) && then.contains(EXTENSIBLE) && !then.contains(fact))
                    .forEach(fact -> breaks.add(type + " gained: " + fact));
        });
        return breaks;
    }

    private static Optional<Class<?>> load(String name) {
        try {
            return Optional.of(Class.forName(name, false, PublicApi.class.getClassLoader()));
        } catch (ClassNotFoundException e) {
            return Optional.empty();
        }
    }

    private static boolean isVisible(Class<?> type) {
        return isVisible(type.getModifiers()) && (!type.isMemberClass() || isVisible(type.getDeclaringClass()));
    }

    private static boolean isVisible(int modifiers) {
        return isPublic(modifiers) || isProtected(modifiers);
    }

    private static Set<String> factsOf(Class<?> type) {
        Set<String> facts = new TreeSet<>();
        String kind = type.isInterface() ? "interface" : type.isEnum() ? "enum" : type.isRecord() ? "record" : "class";
        facts.add((kind + " " + typeParameters(type.getTypeParameters())).strip());
        List<Executable> constructors = Stream.<Executable>of(type.getDeclaredConstructors())
                .filter(constructor -> isVisible(constructor.getModifiers()))
                .toList();
        constructors.forEach(constructor -> facts.add(signature(constructor, "new")));
        if (!constructors.isEmpty() && !isAbstract(type.getModifiers())) {
            facts.add("instantiable");
        }
        boolean extensible =
                !isFinal(type.getModifiers()) && !type.isSealed() && (type.isInterface() || !constructors.isEmpty());
        if (extensible) {
            facts.add(EXTENSIBLE);
            Stream.of(type.getMethods())
                    .filter(method -> isAbstract(method.getModifiers()))
                    .forEach(method -> facts.add(ABSTRACT + method.getName() + list(method.getParameterTypes())));
        }
        addMembers(type, type, extensible, facts);
        return facts;
    }

    /** Includes what the type inherits from Stave's own types, so that a member may move to a supertype. */
    private static void addMembers(Class<?> type, Class<?> owner, boolean extensible, Set<String> facts) {
        for (Field field : owner.getDeclaredFields()) {
            if (isVisible(field.getModifiers())) {
                facts.add(modifiers(field, true) + field.getName() + ": " + name(field.getGenericType()));
            }
        }
        for (Method method : owner.getDeclaredMethods()) {
            boolean inherited = owner == type || !owner.isInterface() || !isStatic(method.getModifiers());
            if (isVisible(method.getModifiers()) && !method.isSynthetic() && inherited) {
                facts.add(modifiers(method, extensible) + signature(method, method.getName()));
            }
        }
        List<Type> supertypes = new ArrayList<>(List.of(owner.getGenericInterfaces()));
        List<Class<?>> raw = new ArrayList<>(List.of(owner.getInterfaces()));
        if (owner.getSuperclass() != null && owner.getSuperclass() != Object.class) {
            supertypes.add(owner.getGenericSuperclass());
            raw.add(owner.getSuperclass());
        }
        for (int i = 0; i < raw.size(); i++) {
            if (isVisible(raw.get(i))) {
                facts.add("extends " + name(supertypes.get(i)));
            }
            if (raw.get(i).getName().startsWith("io.stave.")) {
                addMembers(type, raw.get(i), extensible, facts);
            }
        }
    }

    private static String modifiers(Member member, boolean finalMatters) {
        int modifiers = member.getModifiers();
        return (isProtected(modifiers) ? "protected " : "")
                + (isStatic(modifiers) ? "static " : "")
                + (isFinal(modifiers) && finalMatters ? "final " : "");
    }

    private static String signature(Executable executable, String name) {
        Type[] exceptions = executable.getGenericExceptionTypes();
        return name
                + typeParameters(executable.getTypeParameters())
                + list(executable.getGenericParameterTypes())
                + (executable.isVarArgs() ? " varargs" : "")
                + (executable instanceof Method method ? ": " + name(method.getGenericReturnType()) : "")
                + (exceptions.length == 0 ? "" : " throws " + list(exceptions));
    }

    private static String typeParameters(TypeVariable<?>[] variables) {
        return variables.length == 0
                ? ""
                : Stream.of(variables)
                        .map(variable -> variable.getName() + " extends " + list(variable.getBounds()))
                        .collect(joining(", ", "<", ">"))
                        .replace(" extends (Object)", "");
    }

    private static String list(Type[] types) {
        return Stream.of(types).map(PublicApi::name).collect(joining(", ", "(", ")"));
    }

    private static String name(Type type) {
        return type.getTypeName().replaceAll("java\\.lang\\.(?=[A-Z])", "");
    }
}
