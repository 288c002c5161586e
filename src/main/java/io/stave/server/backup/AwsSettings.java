package io.stave.server.backup;

import io.stave.server.backup.BackupException.Reason;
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
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.profiles.ProfileFile;
import software.amazon.awssdk.profiles.ProfileFile.Type;
import software.amazon.awssdk.profiles.ProfileFileLocation;
import software.amazon.awssdk.profiles.ProfileFileSystemSetting;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.regions.providers.AwsProfileRegionProvider;
import software.amazon.awssdk.regions.providers.AwsRegionProviderChain;
import software.amazon.awssdk.regions.providers.SystemSettingsRegionProvider;
import software.amazon.awssdk.utils.SystemSetting;

/**
 * What the environment and the files in {@code ~/.aws} say. What works with the command line of AWS works here, though
 * the machine is not asked for a role without being told to: on most there is nobody to answer.
 */
final class AwsSettings {

    /** No file. */
    private static final String NONE = "/nonexistent";

    private final Map<String, String> environment;
    private final Optional<Path> credentials;
    private final Optional<Path> configuration;

    /** The settings that count of those in the files. */
    private final String profile;

    AwsSettings(Map<String, String> environment) {
        this.environment = environment;
        synchronized (AwsSettings.class) { // for withoutFiles() changes where they are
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
     * Reads the files, which may change while a backup is made.
     *
     * @throws BackupException if one is not in the form that all programs for AWS read
     */
    ProfileFile files() {
        ProfileFile.Aggregator files = ProfileFile.aggregator();
        credentials.ifPresent(file -> files.addFile(read(file, Type.CREDENTIALS)));
        configuration.ifPresent(file -> files.addFile(read(file, Type.CONFIGURATION)));
        return files.build();
    }

    /**
     * Builds a client that is given these files. It would read them itself too, whatever it is given, and fail if there
     * is a byte-order mark.
     */
    static <T> T withoutFiles(Supplier<T> build) {
        synchronized (AwsSettings.class) {
            Map<String, Optional<String>> before = new HashMap<>();
            for (SystemSetting file : List.of(
                    ProfileFileSystemSetting.AWS_CONFIG_FILE, ProfileFileSystemSetting.AWS_SHARED_CREDENTIALS_FILE)) {
                before.put(file.property(), Optional.ofNullable(System.setProperty(file.property(), NONE)));
            }
            try {
                return build.get();
            } finally {
                before.forEach((property, value) -> value.ifPresentOrElse(
                        was -> System.setProperty(property, was), () -> System.clearProperty(property)));
            }
        }
    }

    private static ProfileFile read(Path file, Type type) {
        try {
            return ProfileFile.builder().content(TextFile.read(file)).type(type).build();
        } catch (IllegalArgumentException | IOException e) {
            throw new BackupException(
                    Reason.REFUSED,
                    "cannot read " + file + " (" + e.getMessage() + "); it begins with [default] and has lines like "
                            + "aws_access_key_id = …",
                    e);
        }
    }

    /** Where servers are that are not Amazon's; null for those of Amazon. */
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

    /** Whether a bucket has to be in the name of the host, or in the path; empty if the files leave that open. */
    Optional<Boolean> pathStyle() {
        return files().profile(profile)
                .flatMap(settings -> settings.property("s3.addressing_style"))
                .filter(style -> style.equals("path") || style.equals("virtual"))
                .map("path"::equals);
    }

    /** Not the client's own way, which asks the machine over the network. */
    Region region() {
        String usual = environment.get("AWS_DEFAULT_REGION");
        try {
            return new AwsRegionProviderChain(
                            new SystemSettingsRegionProvider(),
                            () -> usual == null || usual.isEmpty() ? null : Region.of(usual),
                            new AwsProfileRegionProvider(this::files, profile))
                    .getRegion();
        } catch (SdkClientException e) {
            return Region.US_EAST_1; // from there Amazon says where a bucket is, and others have none
        }
    }

    /** With whether they are those of the machine or container, which are asked over the network for them. */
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
                ContainerCredentialsProvider.create()); // asks nobody unless variables say whom
    }

    private ProfileCredentialsProvider ofFiles() {
        return ProfileCredentialsProvider.builder()
                .profileFile(this::files)
                .profileName(profile)
                .build();
    }

    /** {@return why there are no credentials, where the files should have some, for people} */
    String complaint() {
        if (files().profile(profile).isEmpty()) {
            return files().profiles().isEmpty() ? "" : "; ~/.aws has no profile '" + profile + "'";
        }
        try (ProfileCredentialsProvider provider = ofFiles()) {
            Object unused = provider.resolveCredentials();
            return "";
        } catch (RuntimeException e) {
            return "; the profile '" + profile + "' gives none: "
                    + String.valueOf(e.getMessage()).replaceFirst(": ProfileFile\\(.*", "");
        }
    }
}
