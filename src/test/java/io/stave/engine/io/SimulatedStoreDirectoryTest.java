package io.stave.engine.io;

/** Runs the directory contract tests on the simulated directory. */
class SimulatedStoreDirectoryTest extends StoreDirectoryContract {
    @Override
    StoreDirectory newDirectory() {
        return new SimulatedDirectory();
    }
}
