/** The server and the cluster, built on the library. None of this is in the library jar. */
@NullMarked
package io.stave.server;

import org.jspecify.annotations.NullMarked;
