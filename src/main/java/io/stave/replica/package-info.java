/**
 * Applies transactions to a store, in the order of a log: {@link io.stave.replica.Replica}. Their commands are in
 * {@link io.stave.service}.
 */
@NullMarked
package io.stave.replica;

import org.jspecify.annotations.NullMarked;
