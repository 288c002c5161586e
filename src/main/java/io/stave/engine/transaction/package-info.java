/** One attempt of a transaction with its range cursors, and the queue of transactions that contend for ranges. */
@NullMarked
package io.stave.engine.transaction;

import org.jspecify.annotations.NullMarked;
