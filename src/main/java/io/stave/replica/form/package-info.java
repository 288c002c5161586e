/** How values lie in the store, and transactions and their answers in a log and on the wire. */
@NullMarked
package io.stave.replica.form;

import org.jspecify.annotations.NullMarked;
