package io.stave.server.migrate;

import java.io.IOException;

/** Thrown when a dump is malformed or unsupported. The message gives the position. */
final class RdbException extends IOException {

    private static final long serialVersionUID = 1L;

    RdbException(String message) {
        super(message);
    }
}
