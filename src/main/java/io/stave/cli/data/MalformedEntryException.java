package io.stave.cli.data;

import java.io.IOException;

/** Thrown for an invalid input entry. The message is shown to the user. */
final class MalformedEntryException extends IOException {

    private static final long serialVersionUID = 1L;

    MalformedEntryException(String message) {
        super(message);
    }
}
