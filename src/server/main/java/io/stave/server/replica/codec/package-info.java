/** The encodings of stored values, and of transactions and their outcomes in the log and on the wire. */
@NullMarked
package io.stave.server.replica.codec;

import org.jspecify.annotations.NullMarked;
