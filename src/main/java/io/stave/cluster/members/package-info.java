/**
 * How the nodes of the cluster are, and whether this one belongs to them: {@link io.stave.cluster.members.Members} asks
 * them, {@link io.stave.cluster.members.Membership} knows who this one is to them.
 */
@NullMarked
package io.stave.cluster.members;

import org.jspecify.annotations.NullMarked;
