/**
 * How nodes talk: {@link io.stave.server.cluster.wire.Network} keeps a connection to each of them,
 * {@link io.stave.server.cluster.wire.Listener} answers them, and both only know who has a certificate of the
 * {@link io.stave.server.cluster.wire.Authority}.
 */
@NullMarked
package io.stave.server.cluster.wire;

import org.jspecify.annotations.NullMarked;
