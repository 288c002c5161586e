/**
 * Runs the scripts of clients on the newest data, and has those take turns who change the same keys:
 * {@link io.stave.server.replica.procedures.Procedures}.
 */
@NullMarked
package io.stave.server.replica.procedures;

import org.jspecify.annotations.NullMarked;
