/**
 * Transactions and updates. {@link io.stave.engine.transaction.RetryLoop} runs a function on a
 * {@link io.stave.engine.transaction.TransactionAttempt} until one commits,
 * {@link io.stave.engine.transaction.OpenTransaction} gives a handle one attempt, and
 * {@link io.stave.engine.transaction.TurnQueue} keeps conflicting calls from starving each other.
 */
@NullMarked
package io.stave.engine.transaction;

import org.jspecify.annotations.NullMarked;
