/** Disk space management: free space accounting, the reserve, segment sizing and write throttling. */
@NullMarked
package io.stave.engine.disk;

import org.jspecify.annotations.NullMarked;
