package io.stave.server.cluster.wire;

import io.stave.engine.io.DurableFiles;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.math.BigInteger;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.MessageDigest;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.Signature;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.PKCS8EncodedKeySpec;
import java.time.Instant;
import java.util.Base64;
import java.util.Date;
import java.util.Locale;
import org.bouncycastle.asn1.ASN1Encodable;
import org.bouncycastle.asn1.ASN1Encoding;
import org.bouncycastle.asn1.ASN1Integer;
import org.bouncycastle.asn1.DERBitString;
import org.bouncycastle.asn1.DERSequence;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.ExtensionsGenerator;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;
import org.bouncycastle.asn1.x509.Time;
import org.bouncycastle.asn1.x509.V3TBSCertificateGenerator;
import org.bouncycastle.asn1.x9.X9ObjectIdentifiers;

/**
 * The cluster's private certificate authority. Every node holds its key and issues itself a fresh certificate at each
 * start, so certificates never need renewal.
 */
public final class CertificateAuthority {

    private static final String CERTIFICATE = "authority.pem";
    private static final String KEY = "authority.key";

    private static final SecureRandom RANDOM = new SecureRandom();
    private static final int SERIAL_BITS = 120;
    private static final X500Name NAME = new X500Name("CN=Stave cluster");
    private static final AlgorithmIdentifier ALGORITHM = new AlgorithmIdentifier(X9ObjectIdentifiers.ecdsa_with_SHA256);

    /** Certificates are valid regardless of the clocks. The end date is X.509's value for no expiry. */
    private static final Instant NOT_BEFORE = Instant.parse("2000-01-01T00:00:00Z");

    private static final Instant NOT_AFTER = Instant.parse("9999-12-31T23:59:59Z");

    private final X509Certificate certificate;
    private final PrivateKey key;

    private CertificateAuthority(X509Certificate certificate, PrivateKey key) {
        this.certificate = certificate;
        this.key = key;
    }

    /** Generates the authority of a new cluster. */
    public static CertificateAuthority create() {
        try {
            KeyPair pair = newKeys();
            ExtensionsGenerator extensions = new ExtensionsGenerator();
            extensions.addExtension(Extension.basicConstraints, true, new BasicConstraints(0));
            extensions.addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign));
            return new CertificateAuthority(
                    sign(NAME, pair.getPublic(), extensions, pair.getPrivate()), pair.getPrivate());
        } catch (GeneralSecurityException | IOException e) {
            throw new IllegalStateException("this JVM cannot create a certificate", e);
        }
    }

    /**
     * Decodes an authority.
     *
     * @param certificate in X.509 encoding
     * @param key in PKCS#8 encoding
     * @throws IOException if either is malformed
     */
    public static CertificateAuthority of(byte[] certificate, byte[] key) throws IOException {
        try {
            return new CertificateAuthority(
                    certificate(certificate),
                    KeyFactory.getInstance("EC").generatePrivate(new PKCS8EncodedKeySpec(key)));
        } catch (GeneralSecurityException e) {
            throw new IOException("not a valid cluster certificate authority: " + e.getMessage(), e);
        }
    }

    public static CertificateAuthority read(Path directory) throws IOException {
        return of(fromPem(directory.resolve(CERTIFICATE)), fromPem(directory.resolve(KEY)));
    }

    private static byte[] fromPem(Path file) throws IOException {
        String text = Files.readString(file, StandardCharsets.US_ASCII);
        try {
            return Base64.getMimeDecoder().decode(text.replaceAll("-----[^-]*-----", ""));
        } catch (IllegalArgumentException e) {
            throw new IOException(file + " is damaged: " + e.getMessage(), e);
        }
    }

    public void write(Path directory) throws IOException {
        write(directory.resolve(CERTIFICATE), "CERTIFICATE", encodedCertificate());
        write(directory.resolve(KEY), "PRIVATE KEY", encodedKey());
    }

    private static void write(Path file, String what, byte[] bytes) throws IOException {
        boolean posix = file.getFileSystem().supportedFileAttributeViews().contains("posix");
        FileAttribute<?>[] owner = posix
                ? new FileAttribute<?>[] {
                    PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"))
                }
                : new FileAttribute<?>[0];
        String text = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(bytes);
        Path written = Files.writeString(
                Files.createFile(file, owner),
                "-----BEGIN " + what + "-----\n" + text + "\n-----END " + what + "-----\n");
        DurableFiles.sync(written);
    }

    public byte[] encodedCertificate() {
        try {
            return certificate.getEncoded();
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException(e); // it was parsed from bytes
        }
    }

    public byte[] encodedKey() {
        return key.getEncoded();
    }

    /** The SHA-256 of the certificate, with which a joining node authenticates the cluster. */
    public byte[] fingerprint() {
        return fingerprint(certificate);
    }

    public static byte[] fingerprint(X509Certificate certificate) {
        try {
            return MessageDigest.getInstance("SHA-256").digest(certificate.getEncoded());
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }

    /** Issues a certificate for a node's host name or IP address. */
    public NodeIdentity issue(String host) {
        return issue(host, 0);
    }

    /** Issues a certificate that also carries the node's recovery epoch. */
    public NodeIdentity issue(String host, long epoch) {
        try {
            KeyPair pair = newKeys();
            ExtensionsGenerator extensions = new ExtensionsGenerator();
            int kind = isIpAddress(host) ? GeneralName.iPAddress : GeneralName.dNSName;
            GeneralName name = new GeneralName(kind, host.replaceAll("[\\[\\]]", ""));
            GeneralNames names = epoch == 0
                    ? new GeneralNames(name)
                    : new GeneralNames(
                            new GeneralName[] {name, new GeneralName(GeneralName.dNSName, NodeIdentity.epochName(epoch))
                            });
            extensions.addExtension(Extension.subjectAlternativeName, true, names);
            return new NodeIdentity(
                    sign(new X500Name("CN=Stave node"), pair.getPublic(), extensions, key),
                    pair.getPrivate(),
                    certificate,
                    epoch);
        } catch (GeneralSecurityException | IOException e) {
            throw new IllegalStateException("this JVM cannot create a certificate", e);
        }
    }

    static boolean isIpAddress(String host) {
        return host.contains(":") || host.matches("[0-9.]+");
    }

    /** A host in the form used in certificates: lower case, with IPv6 addresses fully expanded. */
    static String normalizeHost(String host) throws UnknownHostException {
        return host.startsWith("[") ? InetAddress.getByName(host).getHostAddress() : host.toLowerCase(Locale.ROOT);
    }

    private static KeyPair newKeys() throws GeneralSecurityException {
        KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
        generator.initialize(new ECGenParameterSpec("secp256r1"), RANDOM);
        return generator.generateKeyPair();
    }

    private static X509Certificate sign(X500Name name, PublicKey key, ExtensionsGenerator extensions, PrivateKey signer)
            throws GeneralSecurityException, IOException {
        V3TBSCertificateGenerator contents = new V3TBSCertificateGenerator();
        contents.setSerialNumber(new ASN1Integer(new BigInteger(SERIAL_BITS, RANDOM).setBit(SERIAL_BITS)));
        contents.setIssuer(NAME);
        contents.setSubject(name);
        contents.setStartDate(new Time(Date.from(NOT_BEFORE)));
        contents.setEndDate(new Time(Date.from(NOT_AFTER)));
        contents.setSubjectPublicKeyInfo(SubjectPublicKeyInfo.getInstance(key.getEncoded()));
        contents.setSignature(ALGORITHM);
        contents.setExtensions(extensions.generate());
        ASN1Encodable unsigned = contents.generateTBSCertificate();
        Signature signature = Signature.getInstance("SHA256withECDSA");
        signature.initSign(signer, RANDOM);
        signature.update(unsigned.toASN1Primitive().getEncoded(ASN1Encoding.DER));
        return certificate(
                new DERSequence(new ASN1Encodable[] {unsigned, ALGORITHM, new DERBitString(signature.sign())})
                        .getEncoded(ASN1Encoding.DER));
    }

    private static X509Certificate certificate(byte[] encoded) throws GeneralSecurityException {
        return (X509Certificate)
                CertificateFactory.getInstance("X.509").generateCertificate(new ByteArrayInputStream(encoded));
    }
}
