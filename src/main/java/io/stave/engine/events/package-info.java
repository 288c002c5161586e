/**
 * Java Flight Recorder events. Other packages use only {@link io.stave.engine.events.JfrEvents}, so that the engine
 * also runs without the {@code jdk.jfr} module.
 */
@NullMarked
package io.stave.engine.events;

import org.jspecify.annotations.NullMarked;
