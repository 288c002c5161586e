/**
 * The keydir with whole keys, in Chronicle Maps off the heap: {@link io.stave.engine.keydir.chronicle.ChronicleKeydir}.
 *
 * <p>The library is on the class path only if the user has added it. So
 * {@link io.stave.engine.keydir.chronicle.ChronicleRequirements} must be asked before any other class of this package
 * is used.
 */
@NullMarked
package io.stave.engine.keydir.chronicle;

import org.jspecify.annotations.NullMarked;
