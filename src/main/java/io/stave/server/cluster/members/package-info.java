/**
 * How the nodes of the cluster are, and whether this one belongs to them:
 * {@link io.stave.server.cluster.members.Members} asks them, {@link io.stave.server.cluster.members.Membership} knows
 * who this one is to them.
 */
@NullMarked
package io.stave.server.cluster.members;

import org.jspecify.annotations.NullMarked;
