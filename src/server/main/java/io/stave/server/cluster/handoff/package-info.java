/** Hand-offs: writes at consistency {@code one} that a node queues locally until it can reach a leader. */
@NullMarked
package io.stave.server.cluster.handoff;

import org.jspecify.annotations.NullMarked;
