/** How many requests there were, how long they took, and which keys and namespaces they were about. */
@NullMarked
package io.stave.server.metrics;

import org.jspecify.annotations.NullMarked;
