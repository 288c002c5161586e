package io.stave.server.util;

import io.stave.engine.io.DurableFiles;
import io.stave.server.backup.TextFile;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.util.Grant.Right;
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
 * The tokens, in a file beside the store: a line for each with name, right, namespace or {@code *}, and the SHA-256 of
 * the token, which itself is kept nowhere. As long as there is none, everybody may do everything.
 */
public final class Access {

    private static final Logger LOG = System.getLogger("io.stave");
    private static final String FILE = "tokens";
    private static final String ALL = "*";
    private static final int TOKEN_BYTES = 32;
    private static final Pattern COMMENT = Pattern.compile("(^|[\\s\\p{Z}])[#;].*");
    private static final Pattern SPACE = Pattern.compile("[\\s\\p{Z}]+");

    /**
     * With its digest, this stands for a token that was withdrawn in a cluster: a node that has not heard of that might
     * bring the token as a new one. It is a comment, for earlier releases read the file too.
     */
    private static final String WITHDRAWN = "# withdrawn ";

    static final int MOST_WITHDRAWN = 1_000;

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

    /** What tells one state of the file from the next: clocks of file systems stand still for milliseconds. */
    private record Stamp(FileTime time, long size, @Nullable Object key) {}

    private final Path file;
    private final boolean isShared;
    private volatile List<Token> tokens;
    private volatile boolean guarded;
    private volatile boolean joining;
    private volatile boolean reached;
    private @Nullable Stamp read;
    private @Nullable String complaint;

    /**
     * Reads the tokens of a data directory.
     *
     * @throws IOException if there are some and they cannot be read: then nobody can tell who may do what
     */
    public Access(Path directory) throws IOException {
        this.file = file(directory);
        this.isShared = Files.isDirectory(NodeDirectory.of(directory));
        this.read = stamp();
        this.tokens = read == null ? List.of() : tokens(lines(file));
    }

    static Path file(Path directory) {
        return directory.resolve(FILE);
    }

    /** Takes note of tokens that were made or withdrawn; to be called about once a second. */
    public synchronized void refresh() {
        try {
            Stamp now = stamp();
            if (!Objects.equals(now, read)) {
                if (!tokens.isEmpty()) {
                    requireWhole(file);
                }
                guarded |= reached && now != null; // before those who know no token are asked for one no more
                tokens = tokens(lines(file));
                read = now;
                complaint = null;
                LOG.log(Level.INFO, "tokens read again: there are " + tokens.size());
            }
        } catch (IOException | RuntimeException e) {
            String now = String.valueOf(e.getMessage());
            if (!now.equals(complaint)) { // once, though it is tried each second
                LOG.log(Level.WARNING, "the tokens cannot be read, those known before stay good: " + now);
                complaint = now;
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

    /** {@return the lines of a file of tokens; none if there is no file} */
    static List<String> lines(Path file) throws IOException {
        try {
            String text = TextFile.read(file);
            return text.isBlank() ? List.of() : text.lines().toList();
        } catch (NoSuchFileException e) {
            return List.of();
        }
    }

    /**
     * Refuses a file without any bytes, as an editor leaves it on a full disk, and one that has gone: when the last
     * token is withdrawn, a line end stays. To be called where there were tokens.
     */
    static void requireWhole(Path file) throws IOException {
        if (!Files.exists(file) || Files.size(file) == 0) {
            throw new IOException(file + " is empty or has gone, and nobody has deleted a token");
        }
    }

    /** Refuses lines of which one is neither a token nor a comment. */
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
                        "line " + (i + 1) + " of " + file + " is no token; it has a name, a right, a "
                                + "namespace or *, and 64 hexadecimal digits",
                        e);
            }
        }
        return List.copyOf(found);
    }

    /** What a line says; null for one that is empty, or a comment. */
    private static @Nullable Token token(String line) {
        String[] words = SPACE.split(COMMENT.matcher(line).replaceFirst("").strip());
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

    /** {@return whether no token is needed, for there is none} */
    public boolean isOpen() {
        return tokens.isEmpty() && !guarded && !joining;
    }

    /** {@return whether there may be tokens that this server has yet to hear of, so that it lets nobody in} */
    public boolean isJoining() {
        return joining;
    }

    public void setJoining(boolean now) {
        joining = now;
    }

    /** From now on a token is needed, also when the last one was withdrawn. */
    public void guard() {
        guarded = true;
    }

    /**
     * Says that others than those on this machine reach the server. To them it stays open only as long as nobody has
     * ever made a token: the file of tokens is there from the first one on, and stays when the last one is withdrawn.
     */
    public synchronized void guardFromTheFirstToken() {
        reached = true;
        guarded |= read != null;
    }

    /**
     * {@return what somebody without a token may do}
     *
     * @throws AccessException if nothing
     * @throws ServiceException if that is not known yet
     */
    public Grant anonymous() {
        if (isOpen()) {
            return Grant.ANYBODY;
        }
        throw refusal("a token is needed");
    }

    /**
     * {@return what the holder of a token may do}
     *
     * @throws AccessException if the token is not known
     * @throws ServiceException if that may change soon
     */
    public Grant of(String secret) {
        byte[] digest = digest(secret);
        Grant found = null;
        // To the end in any case, so that the time it takes says nothing.
        for (Token token : tokens) {
            if (MessageDigest.isEqual(token.digest, digest)) {
                found = token.grant;
            }
        }
        if (found == null) {
            throw refusal("this token is not known, or was withdrawn");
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
            throw new IllegalStateException(e); // every JDK has it
        }
    }

    /** {@return an object that is another one after each change, so that connections see when to ask again} */
    public Object state() {
        return joining ? this : tokens;
    }

    /** {@return all tokens, without what they are} */
    public List<Grant> grants() {
        return tokens.stream().map(Token::grant).toList();
    }

    /**
     * Makes a token, good from the next second on.
     *
     * @return the token, to be given to its user: it cannot be seen again
     * @throws IllegalArgumentException if there is one of that name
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

    /** Withdraws a token from the next second on; returns whether there was one of that name. */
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
                    marks.add(WITHDRAWN + HexFormat.of().formatHex(token.digest));
                } else {
                    (line.startsWith(WITHDRAWN) ? marks : fewer).add(line);
                }
            }
            if (isShared) {
                fewer.addAll(marks.subList(Math.max(0, marks.size() - MOST_WITHDRAWN), marks.size()));
            }
            return fewer;
        });
        readAgain();
        return found.get();
    }

    /** {@return the lines without those of tokens that one of them says were withdrawn} */
    static List<String> withoutWithdrawn(List<String> lines) {
        List<String> digests = lines.stream()
                .filter(line -> line.startsWith(WITHDRAWN))
                .map(line -> line.substring(WITHDRAWN.length()).strip())
                .filter(digest -> digest.length() == 2 * TOKEN_BYTES)
                .toList();
        return lines.stream()
                .filter(line -> line.startsWith(WITHDRAWN) || digests.stream().noneMatch(line::contains))
                .toList();
    }

    private void readAgain() throws IOException {
        read = stamp();
        tokens = tokens(lines(file));
    }

    /** What is to be in the file in place of some lines. */
    interface Change {
        List<String> of(List<String> lines) throws IOException;
    }

    /**
     * Changes the file of tokens. Nobody else does meanwhile, in this process or another: a token that one command
     * withdraws would be good again when another one writes back what it has read before.
     */
    static void change(Path file, Change change) throws IOException {
        synchronized (Access.class) { // for the lock of a file is one of the whole process
            Path lock = file.resolveSibling(file.getFileName() + ".lock");
            try (FileChannel channel = FileChannel.open(
                            lock, Set.of(StandardOpenOption.CREATE, StandardOpenOption.WRITE), own(lock));
                    FileLock held = channel.lock()) {
                giveToServer(lock);
                List<String> before = lines(file);
                List<String> after = change.of(before);
                if (held.isValid() && !after.equals(before)) {
                    write(after, file);
                }
            }
        }
    }

    /** Tokens are often made by root, for a server that runs as somebody else and could not read them. */
    private static void giveToServer(Path next) throws IOException {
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
                // Only root may do that; others make tokens for servers that they run themselves.
            }
        }
    }

    /** Writes lines into a file that only the server's user can read, in one step. */
    static void write(List<String> lines, Path file) throws IOException {
        Path next = file.resolveSibling(file.getFileName() + ".new");
        Files.deleteIfExists(next);
        Files.createFile(next, own(next));
        Files.write(next, lines.isEmpty() ? List.of("") : lines, StandardCharsets.UTF_8); // see requireWhole
        giveToServer(next);
        DurableFiles.rename(next, file);
    }

    private static boolean isPosix(Path file) {
        return file.getFileSystem().supportedFileAttributeViews().contains("posix");
    }

    /** For its owner alone. */
    private static FileAttribute<?>[] own(Path file) {
        return isPosix(file)
                ? new FileAttribute<?>[] {
                    PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"))
                }
                : new FileAttribute<?>[0];
    }
}
