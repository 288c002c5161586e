package io.stave.engine.lock;

import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/** Fails each test during which any thread has violated the lock order. JUnit loads it for all tests. */
public final class LockOrderExtension implements AfterEachCallback {

    @Override
    public void afterEach(ExtensionContext context) {
        AssertionError violation = LockOrder.takeViolation();
        if (violation != null) {
            throw new AssertionError(violation.getMessage(), violation);
        }
    }
}
