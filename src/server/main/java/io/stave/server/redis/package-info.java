/** The Redis front end (RESP2 and RESP3): connections, sessions, pipelining and reply ordering. */
@NullMarked
package io.stave.server.redis;

import org.jspecify.annotations.NullMarked;
