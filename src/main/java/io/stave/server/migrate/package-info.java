/** Brings over what others hold: Redis, once, and another server, for as long as it is followed. */
@NullMarked
package io.stave.server.migrate;

import org.jspecify.annotations.NullMarked;
