package io.stave;

import net.jqwik.api.lifecycle.AroundPropertyHook;
import net.jqwik.api.lifecycle.PropagationMode;
import net.jqwik.api.lifecycle.PropertyExecutionResult;
import net.jqwik.api.lifecycle.PropertyExecutor;
import net.jqwik.api.lifecycle.PropertyLifecycleContext;

/** Gives the build's seed, if it has one, to every jqwik property without a seed of its own. */
public final class PropertySeed implements AroundPropertyHook {

    @Override
    public PropagationMode propagateTo() {
        return PropagationMode.ALL_DESCENDANTS;
    }

    @Override
    public PropertyExecutionResult aroundProperty(PropertyLifecycleContext context, PropertyExecutor property) {
        Long seed = Long.getLong("stave.crash.seed");
        if (seed != null && context.attributes().seed().isEmpty()) {
            // Properties with the same parameters would otherwise try the same cases.
            context.attributes().setSeed(Long.toString(seed ^ context.label().hashCode()));
        }
        return property.execute();
    }
}
