/** What a node asks of its machine: the time, space, small files and directories. */
@NullMarked
package io.stave.server.cluster.machine;

import org.jspecify.annotations.NullMarked;
