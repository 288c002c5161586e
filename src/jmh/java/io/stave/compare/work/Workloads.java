package io.stave.compare.work;

import java.util.ArrayList;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.stream.Stream;

/** The registry of all workloads, in execution order. Those that modify the store heavily come last. */
public final class Workloads {
    /** The workload that creates the loaded store for the others. */
    public static final String LOAD = "load";

    /** A load that does not depend on how fast a hypervisor provides memory. */
    public static final String LOAD_RECYCLED = "load-recycled";

    /** The workload that overwrites the loaded store. */
    public static final String OVERWRITE = "overwrite";

    /** Takes minutes per store, so it runs only if it is named. */
    public static final Workload LONG_RUN = new LongRunWorkload();

    private static final List<Workload> ALL = all0();

    private Workloads() {}

    private static List<Workload> all0() {
        List<Workload> works = new ArrayList<>();
        works.add(new LoadWorkload(LoadWorkload.Kind.SORTED));
        works.add(new LoadWorkload(LoadWorkload.Kind.RECYCLED));
        for (int threads : new int[] {1, 16, 64, 256}) {
            works.add(new DurableWorkload(threads));
        }
        works.add(new PipelinedWorkload());
        works.add(new LoadWorkload(LoadWorkload.Kind.RANDOM));
        works.add(new ReopenWorkload(ReopenWorkload.After.CLEAN_CLOSE));

        works.add(new ReopenWorkload(ReopenWorkload.After.LOST_HINTS));
        for (GetWorkload.Choice choice : GetWorkload.Choice.values()) {
            works.add(new GetWorkload(choice, 1));
            works.add(new GetWorkload(choice, 2));
        }
        works.add(new RangeWorkload(false));
        works.add(new RangeWorkload(true));
        for (YcsbWorkload.Letter letter : new YcsbWorkload.Letter[] {
            YcsbWorkload.Letter.C,
            YcsbWorkload.Letter.B,
            YcsbWorkload.Letter.D,
            YcsbWorkload.Letter.A,
            YcsbWorkload.Letter.F
        }) {
            works.add(new YcsbWorkload(letter));
        }
        works.add(new OverwriteWorkload());
        works.add(new ReopenWorkload(ReopenWorkload.After.KILL));
        return List.copyOf(works);
    }

    /** {@return the workloads that start from a new store in each round, in order} */
    public static List<Workload> all() {
        return ALL;
    }

    /** {@return the workload with that name, including phased and auxiliary ones} */
    public static Workload named(String name) {
        return Stream.of(
                        ALL,
                        PhasedWorkload.ALL,
                        List.of(LONG_RUN, new KilledWorkload(), FillWorkload.FILL, FillWorkload.AGE))
                .<Workload>flatMap(List::stream)
                .filter(work -> work.name().equals(name))
                .findFirst()
                .orElseThrow(() -> new NoSuchElementException("unknown workload: " + name));
    }

    static String threads(int threads) {
        return threads == 1 ? "1 thread" : threads + " threads";
    }
}
