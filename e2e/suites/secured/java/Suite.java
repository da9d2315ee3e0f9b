import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;

/** The brokers and credentials of ../run. */
final class Suite {
    /** The larger ones span several TLS records. */
    static final List<String> MESSAGES = IntStream.range(0, 20).mapToObj(i -> i + "x".repeat(i * 2000)).toList();

    /** Apache Kafka has no listener for some of the variables. */
    static String address(String variable) {
        assumeTrue(System.getenv(variable) != null, "no listener " + variable);
        return System.getenv(variable);
    }

    static Path path(String name) {
        return Path.of(System.getenv("CREDENTIALS"), name);
    }

    static String text(String name) {
        try {
            return Files.readString(path(name));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
