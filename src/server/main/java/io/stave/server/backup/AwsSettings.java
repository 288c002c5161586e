package io.stave.server.backup;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.auth.credentials.AwsCredentialsProvider;
import software.amazon.awssdk.auth.credentials.AwsCredentialsProviderChain;
import software.amazon.awssdk.auth.credentials.ContainerCredentialsProvider;
import software.amazon.awssdk.auth.credentials.EnvironmentVariableCredentialsProvider;
import software.amazon.awssdk.auth.credentials.InstanceProfileCredentialsProvider;
import software.amazon.awssdk.auth.credentials.ProfileCredentialsProvider;
import software.amazon.awssdk.auth.credentials.SystemPropertyCredentialsProvider;
import software.amazon.awssdk.auth.credentials.WebIdentityTokenFileCredentialsProvider;
import software.amazon.awssdk.awscore.endpoint.AwsClientEndpointProvider;
import software.amazon.awssdk.core.SdkSystemSetting;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.profiles.ProfileFile;
import software.amazon.awssdk.profiles.ProfileFileLocation;
import software.amazon.awssdk.profiles.ProfileFileSystemSetting;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.regions.providers.AwsProfileRegionProvider;
import software.amazon.awssdk.regions.providers.AwsRegionProviderChain;
import software.amazon.awssdk.regions.providers.SystemSettingsRegionProvider;
import software.amazon.awssdk.utils.SystemSetting;

/**
 * Loads the AWS region and credentials from the environment and {@code ~/.aws}. A setup that works with the AWS CLI
 * works here, except that the instance metadata service is queried only on request, since most machines have none.
 */
final class AwsSettings {

    /** A path that does not exist. */
    private static final String NO_FILE = "/nonexistent";

    private final Map<String, String> environment;
    private final Optional<Path> credentials;
    private final Optional<Path> configuration;

    /** The active profile. */
    private final String profile;

    AwsSettings(Map<String, String> environment) {
        this.environment = environment;
        synchronized (AwsSettings.class) { // withoutFiles() temporarily changes these locations
            this.credentials = ProfileFileLocation.credentialsFileLocation();
            this.configuration = ProfileFileLocation.configurationFileLocation();
        }
        this.profile = ProfileFileSystemSetting.AWS_PROFILE
                .getNonDefaultStringValue()
                .orElse(environment.getOrDefault("AWS_DEFAULT_PROFILE", "default"));
    }

    String profile() {
        return profile;
    }

    /**
     * Reads the profile files, which may change during a backup.
     *
     * @throws BackupException if one is malformed
     */
    ProfileFile files() {
        ProfileFile.Aggregator files = ProfileFile.aggregator();
        credentials.ifPresent(file -> files.addFile(read(file, ProfileFile.Type.CREDENTIALS)));
        configuration.ifPresent(file -> files.addFile(read(file, ProfileFile.Type.CONFIGURATION)));
        return files.build();
    }

    /**
     * Builds a client while the profile files are hidden from the SDK. It would otherwise read them itself, even when
     * given their content, and fail on a byte-order mark.
     */
    static <T> T withoutFiles(Supplier<T> build) {
        synchronized (AwsSettings.class) {
            Map<String, Optional<String>> before = new HashMap<>();
            for (SystemSetting file : List.of(
                    ProfileFileSystemSetting.AWS_CONFIG_FILE, ProfileFileSystemSetting.AWS_SHARED_CREDENTIALS_FILE)) {
                before.put(file.property(), Optional.ofNullable(System.setProperty(file.property(), NO_FILE)));
            }
            try {
                return build.get();
            } finally {
                before.forEach((property, value) -> value.ifPresentOrElse(
                        was -> System.setProperty(property, was), () -> System.clearProperty(property)));
            }
        }
    }

    private static ProfileFile read(Path file, ProfileFile.Type type) {
        try {
            return ProfileFile.builder().content(TextFile.read(file)).type(type).build();
        } catch (IllegalArgumentException | IOException e) {
            throw new BackupException(
                    Reason.REFUSED,
                    "cannot read " + file + " (" + e.getMessage()
                            + "); it should start with [default] and have lines like " + "aws_access_key_id = …",
                    e);
        }
    }

    /** The endpoint of an S3-compatible server, or null for Amazon. */
    @Nullable
    URI endpoint() {
        return AwsClientEndpointProvider.builder()
                .serviceEndpointOverrideEnvironmentVariable("AWS_ENDPOINT_URL_S3")
                .serviceEndpointOverrideSystemProperty("aws.endpointUrlS3")
                .serviceProfileProperty("s3")
                .profileFile(this::files)
                .profileName(profile)
                .resolveFromOverrides()
                .orElse(null);
    }

    /** Whether to use path-style rather than virtual-host addressing; empty if the profile does not say. */
    Optional<Boolean> pathStyle() {
        return files().profile(profile)
                .flatMap(settings -> settings.property("s3.addressing_style"))
                .filter(style -> style.equals("path") || style.equals("virtual"))
                .map("path"::equals);
    }

    /** Avoids the SDK's default chain, which queries the instance metadata service. */
    Region region() {
        String usual = environment.get("AWS_DEFAULT_REGION");
        try {
            return new AwsRegionProviderChain(
                            new SystemSettingsRegionProvider(),
                            () -> usual == null || usual.isEmpty() ? null : Region.of(usual),
                            new AwsProfileRegionProvider(this::files, profile))
                    .getRegion();
        } catch (SdkClientException e) {
            return Region.US_EAST_1; // Amazon redirects to the bucket's region, and other servers have no regions
        }
    }

    /** With {@code role}, fetches the container's or instance's credentials over the network. */
    AwsCredentialsProvider credentials(boolean role) {
        if (role) {
            return AwsCredentialsProviderChain.of(
                    ContainerCredentialsProvider.create(), InstanceProfileCredentialsProvider.create());
        }
        return AwsCredentialsProviderChain.of(
                SystemPropertyCredentialsProvider.create(),
                EnvironmentVariableCredentialsProvider.create(),
                WebIdentityTokenFileCredentialsProvider.create(),
                ofFiles(),
                ContainerCredentialsProvider.create()); // makes no request unless its variables are set
    }

    private ProfileCredentialsProvider ofFiles() {
        return ProfileCredentialsProvider.builder()
                .profileFile(this::files)
                .profileName(profile)
                .build();
    }

    /** {@return the reason or the remedy, for a message} */
    String whyNoCredentials() {
        if (SdkSystemSetting.AWS_WEB_IDENTITY_TOKEN_FILE.getStringValue().isPresent()) {
            try (WebIdentityTokenFileCredentialsProvider provider = WebIdentityTokenFileCredentialsProvider.create()) {
                Object unused = provider.resolveCredentials();
            } catch (RuntimeException e) {
                return "the web identity in AWS_WEB_IDENTITY_TOKEN_FILE provides none: " + e.getMessage();
            }
        }
        return "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or put them in ~/.aws/credentials" + whyNotInFiles();
    }

    private String whyNotInFiles() {
        if (files().profile(profile).isEmpty()) {
            return files().profiles().isEmpty() ? "" : "; ~/.aws has no profile '" + profile + "'";
        }
        try (ProfileCredentialsProvider provider = ofFiles()) {
            Object unused = provider.resolveCredentials();
            return "";
        } catch (RuntimeException e) {
            return "; the profile '" + profile + "' provides none: "
                    + String.valueOf(e.getMessage()).replaceFirst(": ProfileFile\\(.*", "");
        }
    }
}
