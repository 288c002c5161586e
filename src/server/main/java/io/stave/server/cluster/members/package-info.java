/**
 * Peer monitoring and this node's membership. {@link io.stave.server.cluster.members.PeerMonitor} polls the peers, and
 * {@link io.stave.server.cluster.members.LocalMembership} tracks whether this node is a member.
 */
@NullMarked
package io.stave.server.cluster.members;

import org.jspecify.annotations.NullMarked;
