/**
 * Applies transactions to a store, in the order of a log: {@link io.stave.server.replica.Replica}. Their commands are
 * in {@link io.stave.server.service}.
 */
@NullMarked
package io.stave.server.replica;

import org.jspecify.annotations.NullMarked;
