/**
 * The transport between nodes. {@link io.stave.server.cluster.wire.PeerNetwork} holds the outbound connections, and
 * {@link io.stave.server.cluster.wire.PeerServer} serves the inbound ones. Peers authenticate with certificates from
 * the cluster's {@link io.stave.server.cluster.wire.CertificateAuthority}.
 */
@NullMarked
package io.stave.server.cluster.wire;

import org.jspecify.annotations.NullMarked;
