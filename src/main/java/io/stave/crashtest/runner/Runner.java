package io.stave.crashtest.runner;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.Collectors;

/**
 * Tests one fault: starts a child JVM with its rules, lets it run into them, ends it, and checks the store that it
 * leaves. Subclasses supply the workload and the check.
 *
 * <p>Call {@link #inject}, then {@link #outcome}; they may run on different threads, one after the other.
 */
public abstract class Runner {

    protected final Fault fault;
    protected final Scratch scratch;
    protected final SplittableRandom random;
    protected final Set<Rule> fired = new HashSet<>();
    protected final List<String> problems = new ArrayList<>();

    private boolean childEnded;

    protected Runner(Fault fault, Scratch scratch, long seed) {
        this.fault = fault;
        this.scratch = scratch;
        this.random = new SplittableRandom(seed ^ fault.name().hashCode());
    }

    /** Starts the child. {@code agent} holds the JVM options that load the rules. */
    protected abstract Jvm start(List<String> agent) throws Exception;

    /** Returns once the child has ended, and adds what it did wrong to {@link #problems}. */
    protected abstract void drive(Jvm child) throws Exception;

    /** Reopens the store and checks it. */
    protected abstract void verify() throws Exception;

    /** The number of writes that the store acknowledged. */
    protected abstract long acknowledged();

    /** The number of keys whose last acknowledged write is missing, if known. */
    protected OptionalLong lost() {
        return OptionalLong.empty();
    }

    /** The hit on which a rule fires, if it fires only once. */
    protected int hit(Rule rule) {
        return random.nextInt(1, Integer.parseInt(rule.setting("hit").orElse("1")) + 1);
    }

    /** The child's script, with the hits on which each target fires drawn from the seed. */
    protected String script() {
        StringBuilder script = new StringBuilder();
        for (Rule rule : fault.targets()) {
            if (rule.kind() == Rule.Kind.DELAY || rule.setting("every").isPresent()) {
                int period = Integer.parseInt(rule.setting("every").orElse("1"));
                script.append(rule.textFiringEvery(random.nextInt((period + 1) / 2, 2 * period)));
            } else {
                script.append(rule.textFiringOnce(hit(rule)));
            }
        }
        fault.companions().forEach(rule -> script.append(rule.text()));
        return script.toString();
    }

    /** Runs the child, which is killed however this method ends. */
    public final void inject() throws InterruptedException {
        attempt(() -> {
            try (Jvm child = start(Byteman.agentOptions(script(), scratch.path()))) {
                try {
                    drive(child);
                    childEnded = true;
                } finally {
                    child.kill();
                    Files.write(scratch.resolve("child.log"), child.lines(""));
                    fault.rules().stream().filter(rule -> hasFired(child, rule)).forEach(fired::add);
                }
            }
        });
    }

    /** Checks the store. The scratch directory is left to the caller. */
    public final Outcome outcome() throws InterruptedException {
        if (childEnded) {
            attempt(this::verify);
        }
        if (!problems.isEmpty()) {
            problems.add("store, journals, rules.btm and child.log are in " + scratch.path());
        }
        return new Outcome(fault, Set.copyOf(fired), acknowledged(), lost(), List.copyOf(problems));
    }

    protected static boolean hasFired(Jvm child, Rule rule) {
        return child.lines(Rule.FIRED).contains(Rule.FIRED + rule.name());
    }

    private interface Step {
        void run() throws Exception;
    }

    private void attempt(Step step) throws InterruptedException {
        try {
            step.run();
        } catch (InterruptedException e) {
            throw e;
        } catch (AssertionError e) {
            problems.add(String.valueOf(e.getMessage()));
        } catch (Exception e) {
            problems.add(stackTrace(e));
        }
    }

    /** Formats an exception without the frames of the JDK and the test frameworks. */
    public static String stackTrace(Throwable e) {
        StringWriter text = new StringWriter();
        e.printStackTrace(new PrintWriter(text));
        return text.toString()
                .lines()
                .filter(line -> !line.matches(
                        "\\s+at (org\\.junit|org\\.apache\\.maven|io\\.stave\\.crashtest|java\\.base/).*"))
                .collect(Collectors.joining("\n"));
    }
}
