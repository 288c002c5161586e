package io.stave.server.access;

import io.stave.engine.io.DurableFiles;
import io.stave.server.access.Grant.Right;
import io.stave.server.backup.TextFile;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipal;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The server's access tokens, stored in a file next to the store. Each line has a name, a permission level, a namespace
 * or {@code *}, and the token's SHA-256; the token itself is never stored. While there are no tokens, all clients have
 * full access.
 */
public final class AccessControl {

    private static final Logger LOG = System.getLogger("io.stave");
    private static final String FILE = "tokens";
    private static final String ALL = "*";
    private static final int TOKEN_BYTES = 32;
    private static final Pattern COMMENT = Pattern.compile("(^|[\\s\\p{Z}])[#;].*");
    private static final Pattern SPACE = Pattern.compile("[\\s\\p{Z}]+");

    /**
     * Followed by a digest, marks a token revoked in a cluster, so that a node that missed the revocation cannot
     * reintroduce it. It is a comment so that older releases can still read the file.
     */
    private static final String REVOKED_PREFIX = "# withdrawn ";

    static final int MAX_REVOKED = 1_000;

    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record Token(Grant grant, byte[] digest) {
        String line() {
            Namespace namespace = grant.namespace();
            return String.join(
                    " ",
                    grant.name(),
                    grant.right().toString(),
                    namespace == null ? ALL : namespace.name(),
                    HexFormat.of().formatHex(digest));
        }
    }

    /** Detects changes to the file. The modification time alone is too coarse. */
    private record Stamp(FileTime time, long size, @Nullable Object key) {}

    private final Path file;
    private final boolean isShared;
    private volatile List<Token> tokens;
    private volatile boolean guarded;
    private volatile boolean joining;
    private volatile boolean reached;
    private @Nullable Stamp read;
    private @Nullable String lastError;

    /**
     * Reads the tokens of a data directory.
     *
     * @throws IOException if the file exists but is unreadable, so that permissions are unknown
     */
    public AccessControl(Path directory) throws IOException {
        this.file = file(directory);
        this.isShared = Files.isDirectory(NodeDirectory.of(directory));
        this.read = stamp();
        this.tokens = read == null ? List.of() : tokens(lines(file));
    }

    static Path file(Path directory) {
        return directory.resolve(FILE);
    }

    /** Reloads the file if it has changed. Call about once per second. */
    public synchronized void refresh() {
        try {
            Stamp now = stamp();
            if (!Objects.equals(now, read)) {
                if (!tokens.isEmpty()) {
                    requireNonEmpty(file);
                }
                guarded |= reached
                        && now != null; // set first, so that the server is never open while the list is replaced
                tokens = tokens(lines(file));
                read = now;
                lastError = null;
                LOG.log(Level.INFO, "tokens reloaded: " + tokens.size() + " in total");
            }
        } catch (IOException | RuntimeException e) {
            String now = String.valueOf(e.getMessage());
            if (!now.equals(lastError)) { // log once, although it is retried every second
                LOG.log(Level.WARNING, "the tokens cannot be read, keeping the previous ones: " + now);
                lastError = now;
            }
        }
    }

    private @Nullable Stamp stamp() throws IOException {
        try {
            BasicFileAttributes now = Files.readAttributes(file, BasicFileAttributes.class);
            return new Stamp(now.lastModifiedTime(), now.size(), now.fileKey());
        } catch (NoSuchFileException e) {
            return null;
        }
    }

    /** {@return the lines of a token file, or none if it does not exist} */
    static List<String> lines(Path file) throws IOException {
        try {
            String text = TextFile.read(file);
            return text.isBlank() ? List.of() : text.lines().toList();
        } catch (NoSuchFileException e) {
            return List.of();
        }
    }

    /**
     * Rejects a missing file, or an empty one as an editor leaves on a full disk. Revoking the last token leaves a
     * newline, so neither is intended. Call only if there were tokens.
     */
    static void requireNonEmpty(Path file) throws IOException {
        if (!Files.exists(file) || Files.size(file) == 0) {
            throw new IOException(
                    file + " is unexpectedly empty or missing; to revoke tokens, use 'stave token delete'");
        }
    }

    /** Throws if a line is neither a token nor a comment. */
    void requireTokens(List<String> lines) throws IOException {
        List<Token> unused = tokens(lines);
    }

    private List<Token> tokens(List<String> lines) throws IOException {
        List<Token> found = new ArrayList<>();
        for (int i = 0; i < lines.size(); i++) {
            try {
                Token token = token(lines.get(i));
                if (token != null) {
                    found.add(token);
                }
            } catch (RuntimeException e) {
                throw new IOException(
                        "line " + (i + 1) + " of " + file + " is not a token; expected a name, a right, a "
                                + "namespace or *, and 64 hexadecimal digits",
                        e);
            }
        }
        return List.copyOf(found);
    }

    /** Parses a line. Returns null for a blank line or a comment. */
    private static @Nullable Token token(String line) {
        String[] words = SPACE.split(COMMENT.matcher(line).replaceFirst("").strip(), -1);
        if (words[0].isEmpty()) {
            return null;
        }
        byte[] digest = HexFormat.of().parseHex(words[3]);
        if (words.length != 4 || digest.length != TOKEN_BYTES) {
            throw new IllegalArgumentException(line);
        }
        Namespace namespace = words[2].equals(ALL) ? null : Namespace.of(words[2]);
        return new Token(new Grant(words[0], Right.valueOf(words[1].toUpperCase(Locale.ROOT)), namespace), digest);
    }

    /** {@return whether requests need no token} */
    public boolean isOpen() {
        return tokens.isEmpty() && !guarded && !joining;
    }

    /** {@return whether the server rejects all clients because it has not yet received its cluster's tokens} */
    public boolean isJoining() {
        return joining;
    }

    public void setJoining(boolean now) {
        joining = now;
    }

    /** Requires a token from now on, even after the last one is revoked. */
    public void guard() {
        guarded = true;
    }

    /**
     * Marks the server as reachable from the network. It then stays open only until the first token is created, which
     * is detected by the token file: that remains after the last token is revoked.
     */
    public synchronized void requireTokensOnceCreated() {
        reached = true;
        guarded |= read != null;
    }

    /**
     * {@return the permissions of a client without a token}
     *
     * @throws AccessException if a token is required
     * @throws ServiceException if the node is still joining
     */
    public Grant anonymous() {
        if (isOpen()) {
            return Grant.ANYBODY;
        }
        throw refusal("a token is needed");
    }

    /**
     * {@return the permissions of a token}
     *
     * @throws AccessException if the token is unknown
     * @throws ServiceException if it is unknown and the node is still joining
     */
    public Grant of(String secret) {
        byte[] digest = digest(secret);
        Grant found = null;
        // Always scan the whole list, so that timing reveals nothing.
        for (Token token : tokens) {
            if (MessageDigest.isEqual(token.digest, digest)) {
                found = token.grant;
            }
        }
        if (found == null) {
            throw refusal("this token is unknown or was revoked");
        }
        return found;
    }

    private RuntimeException refusal(String reason) {
        return joining
                ? new ServiceException(
                        Reason.UNAVAILABLE, "this node is joining a cluster, and does not know its tokens yet")
                : new AccessException(false, reason);
    }

    private static byte[] digest(String secret) {
        try {
            return MessageDigest.getInstance("SHA-256").digest(secret.getBytes(StandardCharsets.UTF_8));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e); // every JDK provides SHA-256
        }
    }

    /** {@return an object whose identity changes with the tokens, so that connections know when to recheck} */
    public Object state() {
        return joining ? this : tokens;
    }

    /** {@return the permissions of all tokens, without their secrets} */
    public List<Grant> grants() {
        return tokens.stream().map(Token::grant).toList();
    }

    /**
     * Creates a token, which a running server accepts after its next refresh.
     *
     * @return the secret, which cannot be retrieved again
     * @throws IllegalArgumentException if the name is taken
     */
    public synchronized String create(Grant grant) throws IOException {
        byte[] random = new byte[TOKEN_BYTES];
        new SecureRandom().nextBytes(random);
        String secret = Base64.getUrlEncoder().withoutPadding().encodeToString(random);
        change(file, lines -> {
            if (tokens(lines).stream().anyMatch(token -> token.grant.name().equals(grant.name()))) {
                throw new IllegalArgumentException("there is a token '" + grant.name() + "' already");
            }
            List<String> more = new ArrayList<>(lines);
            more.add(new Token(grant, digest(secret)).line());
            return more;
        });
        readAgain();
        return secret;
    }

    /** Revokes a token as of the server's next refresh, and returns whether it existed. */
    public synchronized boolean delete(String name) throws IOException {
        AtomicBoolean found = new AtomicBoolean();
        change(file, lines -> {
            List<String> fewer = new ArrayList<>();
            List<String> marks = new ArrayList<>();
            requireTokens(lines);
            for (String line : lines) {
                Token token = token(line);
                if (token != null && token.grant.name().equals(name)) {
                    found.set(true);
                    marks.add(REVOKED_PREFIX + HexFormat.of().formatHex(token.digest));
                } else {
                    (line.startsWith(REVOKED_PREFIX) ? marks : fewer).add(line);
                }
            }
            if (isShared) {
                fewer.addAll(marks.subList(Math.max(0, marks.size() - MAX_REVOKED), marks.size()));
            }
            return fewer;
        });
        readAgain();
        return found.get();
    }

    /** {@return the lines without the tokens that they mark as revoked} */
    static List<String> withoutRevoked(List<String> lines) {
        List<String> digests = lines.stream()
                .filter(line -> line.startsWith(REVOKED_PREFIX))
                .map(line -> line.substring(REVOKED_PREFIX.length()).strip())
                .filter(digest -> digest.length() == 2 * TOKEN_BYTES)
                .toList();
        return lines.stream()
                .filter(line ->
                        line.startsWith(REVOKED_PREFIX) || digests.stream().noneMatch(line::contains))
                .toList();
    }

    private void readAgain() throws IOException {
        read = stamp();
        tokens = tokens(lines(file));
    }

    /** Computes the new content of the token file. */
    interface Change {
        List<String> of(List<String> lines) throws IOException;
    }

    /**
     * Modifies the token file under a cross-process lock. Otherwise a concurrent command could write back stale content
     * and restore a revoked token.
     */
    static void change(Path file, Change change) throws IOException {
        synchronized (AccessControl.class) { // file locks do not exclude threads of the same process
            Path lock = file.resolveSibling(file.getFileName() + ".lock");
            try (FileChannel channel = FileChannel.open(
                            lock, Set.of(StandardOpenOption.CREATE, StandardOpenOption.WRITE), ownerOnly(lock));
                    FileLock held = channel.lock()) {
                chownToServer(lock);
                List<String> before = lines(file);
                List<String> after = change.of(before);
                if (held.isValid() && !after.equals(before)) {
                    write(after, file);
                }
            }
        }
    }

    /** Tokens are often created by root, for a server that runs as another user and could not read them otherwise. */
    private static void chownToServer(Path next) throws IOException {
        if (!isPosix(next)) {
            return;
        }
        Path store = next.resolveSibling("store");
        UserPrincipal server = Files.getOwner(
                Files.exists(store) ? store : next.toAbsolutePath().getParent());
        if (!server.equals(Files.getOwner(next))) {
            try {
                var unused = Files.setOwner(next, server);
            } catch (FileSystemException e) {
                // Only root may change owners. Other users run the server as themselves.
            }
        }
    }

    /** Atomically writes a file that only the server's user can read. */
    static void write(List<String> lines, Path file) throws IOException {
        Path next = file.resolveSibling(file.getFileName() + ".new");
        Files.deleteIfExists(next);
        Files.createFile(next, ownerOnly(next));
        Files.write(
                next,
                lines.isEmpty() ? List.of("") : lines,
                StandardCharsets.UTF_8); // never empty: see requireNonEmpty
        chownToServer(next);
        DurableFiles.rename(next, file);
    }

    private static boolean isPosix(Path file) {
        return file.getFileSystem().supportedFileAttributeViews().contains("posix");
    }

    /** Owner-only permissions. */
    private static FileAttribute<?>[] ownerOnly(Path file) {
        return isPosix(file)
                ? new FileAttribute<?>[] {
                    PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"))
                }
                : new FileAttribute<?>[0];
    }
}
