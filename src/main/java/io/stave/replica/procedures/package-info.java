/**
 * Runs the scripts of clients on the newest data, and has those take turns who change the same keys:
 * {@link io.stave.replica.procedures.Procedures}.
 */
@NullMarked
package io.stave.replica.procedures;

import org.jspecify.annotations.NullMarked;
