/** Writes at {@code one} while nobody leads: the node keeps them until somebody does. */
@NullMarked
package io.stave.server.cluster.handoff;

import org.jspecify.annotations.NullMarked;
