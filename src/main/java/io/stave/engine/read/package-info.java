/** Point reads. {@link io.stave.engine.read.ReadPath} leads from a key to its verified record (I9, I11). */
@NullMarked
package io.stave.engine.read;

import org.jspecify.annotations.NullMarked;
