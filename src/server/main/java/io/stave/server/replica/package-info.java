/**
 * The state machine that applies transactions to a store in log order: {@link io.stave.server.replica.Replica}. The
 * commands are defined in {@link io.stave.server.service}.
 */
@NullMarked
package io.stave.server.replica;

import org.jspecify.annotations.NullMarked;
