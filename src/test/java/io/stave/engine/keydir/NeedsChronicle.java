package io.stave.engine.keydir;

import io.stave.KeydirUnavailableException;
import io.stave.engine.keydir.chronicle.ChronicleRequirements;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;

/** Skips a test that needs Chronicle Map if this JVM was not started with the required flags. */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@ExtendWith(NeedsChronicle.Condition.class)
public @interface NeedsChronicle {

    /** Runs the same check as an open. */
    final class Condition implements ExecutionCondition {
        @Override
        public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
            try {
                ChronicleRequirements.check();
                return ConditionEvaluationResult.enabled("all is there");
            } catch (KeydirUnavailableException e) {
                return ConditionEvaluationResult.disabled("run in verify, by a JVM with flags: " + e.flags());
            }
        }
    }
}
