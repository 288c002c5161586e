/** The server's lifecycle: starting the store and the protocol front ends, periodic maintenance, and shutdown. */
@NullMarked
package io.stave.server.lifecycle;

import org.jspecify.annotations.NullMarked;
