/** Store statistics, for the API and for external monitoring through the STATS file. */
@NullMarked
package io.stave.engine.stats;

import org.jspecify.annotations.NullMarked;
