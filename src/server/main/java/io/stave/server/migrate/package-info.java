/** Data migration: a one-time import from Redis, and continuous replication from another Stave server. */
@NullMarked
package io.stave.server.migrate;

import org.jspecify.annotations.NullMarked;
