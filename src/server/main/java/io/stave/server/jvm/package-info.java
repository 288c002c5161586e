/** How the server uses the JVM: its heap limits and its threads. Depends on no other package. */
@NullMarked
package io.stave.server.jvm;

import org.jspecify.annotations.NullMarked;
