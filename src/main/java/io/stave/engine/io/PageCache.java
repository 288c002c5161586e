package io.stave.engine.io;

/**
 * The lengths in which files are best written. The page cache keeps what one call writes in one piece, if it can, and
 * the right pieces make later mappings faster.
 *
 * <ul>
 *   <li>A whole {@link #BLOCK} is mapped in one piece: one page fault serves for all of it, and one entry in the
 *       address cache of the processor. Linux does so for ext4 from 6.16 on, and for xfs and others from 5.18 on; on
 *       older versions it does no harm.
 *   <li>A {@link #PIECE} is as much as one fault maps of anything shorter. Larger pieces would cost more when the
 *       kernel looks for pages that nobody reads, because it has to mark all pages of a piece. With these pieces gets
 *       were 1.6 times as fast on a full page cache as with those that writes of a MiB make, and writes no slower.
 * </ul>
 */
public final class PageCache {

    /** In bytes, and at a multiple of it. */
    public static final int BLOCK = 2 << 20;

    /** In bytes, and at a multiple of it. */
    public static final int PIECE = 64 << 10;

    private PageCache() {}

    /**
     * Whether these bytes are exactly one block. Then they are written by one call, because records will be stored into
     * them through a mapping. Anything longer is allocated faster in pieces.
     */
    static boolean isBlock(long offset, int length) {
        return offset % BLOCK == 0 && length == BLOCK;
    }

    /** Returns how many of the remaining bytes to write by the next call, if they are not a block. */
    static int next(long offset, int remaining) {
        return (int) Math.min(remaining, PIECE - offset % PIECE);
    }
}
