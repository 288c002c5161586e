package io.stave.crashtest;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.crash.byteman.Layers;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ForkJoinTask;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** The frames of this package do not count as an application's, so {@link Layers} supplies them. */
class CallSiteTest {

    private static CallSite below(Consumer<Runnable> callers) {
        List<CallSite> site = new ArrayList<>();
        callers.accept(() -> site.add(CallSite.current(CallSite.Call.WRITE)));
        return site.get(0);
    }

    @Test
    void callersDifferBelowManyHelpersButShareTheirInnermostLine() {
        CallSite direct = below(write -> Layers.call(0, write));
        CallSite proxied = below(write -> Layers.proxy().accept(() -> Layers.call(0, write)));

        assertNotEquals(direct.id(), proxied.id());
        assertEquals(direct.fromAnyCaller(), proxied.fromAnyCaller());
        assertEquals(direct.line(), direct.fromAnyCaller().line());
    }

    @Test
    void generatedFramesAreIgnored() {
        String frames = below(Layers.proxy()).frames();

        assertTrue(frames.contains("Layers.lambda$proxy"), frames);
        assertFalse(frames.contains("$Proxy"), frames);
    }

    @Test
    void depthOfARecursionDoesNotCount() {
        assertEquals(below(write -> Layers.call(1, write)), below(write -> Layers.call(9, write)));
    }

    @Test
    void threadThatHappensToRunATaskDoesNotCount() {
        Consumer<Runnable> task =
                write -> ForkJoinTask.adapt(() -> Layers.call(0, write)).invoke();

        assertEquals(below(task), below(write -> Layers.proxy().accept(() -> task.accept(write))));
    }
}
