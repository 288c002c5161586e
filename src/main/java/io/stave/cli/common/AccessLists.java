package io.stave.cli.common;

import java.io.IOException;
import java.io.InputStream;
import java.lang.ProcessBuilder.Redirect;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.AclFileAttributeView;
import java.util.regex.Pattern;

/**
 * Compares the access control lists of files. Java can neither read nor write them on Linux and macOS, so this asks
 * {@code ls} whether there are any.
 */
final class AccessLists {

    private static final String OS = System.getProperty("os.name", "");

    /** Whether the mode {@code rw-------} disables the entries that a file inherits from its directory. */
    static final boolean MASKED_BY_MODE = OS.equals("Linux");

    /** Two regular files. An ACL adds a {@code +} to the mode, or on macOS a line for each entry. */
    private static final Pattern WITHOUT_ACL = Pattern.compile("(-[-rwxsStT]{9}[ .@][^\n]*\n){2}");

    private AccessLists() {}

    /** Whether two files are known to grant the same access, given the same owner, group and mode. */
    static boolean areSame(Path one, Path other) {
        try {
            AclFileAttributeView first = Files.getFileAttributeView(one, AclFileAttributeView.class);
            AclFileAttributeView second = Files.getFileAttributeView(other, AclFileAttributeView.class);
            if (first != null && second != null) {
                return first.getAcl().equals(second.getAcl());
            }
            return WITHOUT_ACL.matcher(list(one, other)).matches();
        } catch (IOException e) {
            return false;
        }
    }

    private static String list(Path one, Path other) throws IOException {
        // BusyBox never shows an ACL, so it must fail, and it does not know this option.
        String options = OS.startsWith("Mac") ? "-eq" : "--quoting-style=escape";
        Process ls = new ProcessBuilder("ls", "-ldn", options, "--", one.toString(), other.toString())
                .redirectError(Redirect.DISCARD)
                .start();
        try (InputStream listing = ls.getInputStream()) {
            return new String(listing.readAllBytes(), StandardCharsets.ISO_8859_1);
        } finally {
            ls.destroy();
        }
    }
}
