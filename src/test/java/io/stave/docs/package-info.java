/** Tests that keep the documentation consistent with the code. */
@NullMarked
package io.stave.docs;

import org.jspecify.annotations.NullMarked;
