/** Read-only access to a store that another process may be writing to, without locks or writes. */
@NullMarked
package io.stave.engine.readonly;

import org.jspecify.annotations.NullMarked;
