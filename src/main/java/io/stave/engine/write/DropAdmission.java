package io.stave.engine.write;

/** Consulted once by each request that has drops, before it joins the queue. */
public interface DropAdmission {

    /** Waits until few enough drops are unfinished. Returns whether the new ones are to be silent. */
    boolean admit();
}
