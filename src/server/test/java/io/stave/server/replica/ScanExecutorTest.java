package io.stave.server.replica;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ScanExecutorTest {

    @Test
    void concurrentScansShareTwoWorkersAndAllComplete() {
        List<Runnable> workers = new ArrayList<>();
        List<Integer> done = new ArrayList<>();
        ScanExecutor scans = new ScanExecutor(workers::add);
        for (int round = 0; round < 2; round++) {
            IntStream.range(0, 5).forEach(i -> scans.execute(() -> done.add(i)));
            assertEquals(2, workers.size());
            workers.forEach(Runnable::run);
            assertEquals(List.of(0, 2, 3, 4, 1), done);
            workers.clear();
            done.clear();
        }
    }
}
