/** A node's access to its host: clocks, disk space, small files and directories. */
@NullMarked
package io.stave.server.cluster.machine;

import org.jspecify.annotations.NullMarked;
