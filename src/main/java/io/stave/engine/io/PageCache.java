package io.stave.engine.io;

/**
 * Chooses the size of write calls so that later memory-mapped reads are fast; this class is not itself a cache. Where
 * it can, Linux caches each write as one folio (a contiguous group of pages), so the write size sets the folio size.
 *
 * <ul>
 *   <li>A {@link #BLOCK} (2 MiB) is mapped as a huge page, with one page fault and one TLB entry. Linux supports this
 *       for ext4 since 6.16, and for XFS and others since 5.18. On older kernels it does no harm.
 *   <li>A {@link #PIECE} (64 KiB) is the most that one page fault maps without huge pages. Larger folios make page
 *       reclaim more expensive, because the kernel must mark every page of a folio. With a full page cache, this size
 *       made gets 1.6 times as fast as 1 MiB writes did, and writes no slower.
 * </ul>
 */
public final class PageCache {

    /** A size and alignment, in bytes. */
    public static final int BLOCK = 2 << 20;

    /** A size and alignment, in bytes. */
    public static final int PIECE = 64 << 10;

    private PageCache() {}

    /**
     * Whether the range is exactly one aligned block. Such a range is written with one call, because records will be
     * written into it through a mapping. Longer ranges are allocated faster in pieces.
     */
    static boolean isBlock(long offset, int length) {
        return offset % BLOCK == 0 && length == BLOCK;
    }

    /** Returns the size of the next write call for a range that is not a block. */
    static int next(long offset, int remaining) {
        return (int) Math.min(remaining, PIECE - offset % PIECE);
    }
}
