/** Admission control: which connections the server accepts, and which it closes when slots or memory run out. */
@NullMarked
package io.stave.server.admission;

import org.jspecify.annotations.NullMarked;
