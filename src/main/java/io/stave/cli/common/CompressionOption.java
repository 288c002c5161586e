package io.stave.cli.common;

import io.stave.Compression;
import io.stave.Options;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Option;
import picocli.CommandLine.TypeConversionException;

/** The {@code --compression} option. */
public final class CompressionOption {

    @Option(
            names = "--compression",
            paramLabel = "zstd|none",
            converter = Converter.class,
            description = "Compress the values, or decompress them. Default: keep the store as it is."
                    + " Releases before 0.4 cannot open a compressed store.")
    private @Nullable Compression compression;

    static final class Converter implements ITypeConverter<Compression> {
        @Override
        public Compression convert(String name) {
            return switch (name.toLowerCase(Locale.ROOT)) {
                case "zstd" -> Compression.ZSTD;
                case "none" -> Compression.NONE;
                default -> throw new TypeConversionException("--compression must be zstd or none, not '" + name + "'");
            };
        }
    }

    /** Returns the selected compression, or null if the option was not given. */
    public @Nullable Compression selected() {
        return compression;
    }

    /** Returns the default store options with this setting. */
    public Options storeOptions() {
        return compression == null ? Options.defaults() : Options.defaults().compression(compression);
    }
}
