package io.stave.engine.enumeration;

import java.io.IOException;

/** A sequence of operations on a store. A script that does not close the store ends like a killed process. */
interface Script {

    void run(ScriptedStore script) throws IOException;
}
