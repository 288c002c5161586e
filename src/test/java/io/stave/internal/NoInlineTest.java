package io.stave.internal;

import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import org.junit.jupiter.api.Test;

class NoInlineTest {

    @Test
    void taskRunsOnTheCallingThread() {
        assertSame(Thread.currentThread(), NoInline.get(Thread::currentThread));
    }

    /** A cursor decides by a checked exception's type whether to read a segment instead of its hint. */
    @Test
    void checkedExceptionPassesUnwrapped() {
        IOException exception = new IOException();
        NoInline.Step<IOException, IOException> throwing = target -> {
            throw target;
        };
        assertSame(exception, assertThrows(IOException.class, () -> NoInline.run(throwing, exception)));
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
