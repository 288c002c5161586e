/**
 * Admission control: the limits on connections, request rates and memory, and which connections are closed when slots
 * or memory run out.
 */
@NullMarked
package io.stave.server.admission;

import org.jspecify.annotations.NullMarked;
