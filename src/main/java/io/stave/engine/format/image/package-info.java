/** The files of the keydir image, a copy of the keydir's tables that lets an open skip most hints. */
@NullMarked
package io.stave.engine.format.image;

import org.jspecify.annotations.NullMarked;
