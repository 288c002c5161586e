package io.stave.engine.common;

import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import org.junit.jupiter.api.Test;

class NoInlineTest {

    @Test
    void taskRunsOnTheCallingThread() {
        assertSame(Thread.currentThread(), NoInline.get(Thread::currentThread));
    }

    /** The write path decides by an exception's type whether to stop the store. */
    @Test
    void exceptionsAndErrorsPassUnwrapped() {
        RuntimeException exception = new IllegalStateException();
        Error error = new OutOfMemoryError();
        assertSame(
                exception,
                assertThrows(
                        RuntimeException.class,
                        () -> NoInline.get(() -> {
                            throw exception;
                        })));
        assertSame(
                error,
                assertThrows(
                        Error.class,
                        () -> NoInline.run(() -> {
                            throw error;
                        })));
    }
}
