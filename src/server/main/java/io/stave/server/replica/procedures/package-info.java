/**
 * Runs client scripts optimistically on the latest data, with key locks to avoid conflicts:
 * {@link io.stave.server.replica.procedures.ProcedureRunner}.
 */
@NullMarked
package io.stave.server.replica.procedures;

import org.jspecify.annotations.NullMarked;
