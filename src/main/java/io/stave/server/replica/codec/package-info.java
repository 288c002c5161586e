/** How values lie in the store, and transactions and their answers in a log and on the wire. */
@NullMarked
package io.stave.server.replica.codec;

import org.jspecify.annotations.NullMarked;
