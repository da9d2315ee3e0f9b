// Usage: java Spring.java GROUP TOPIC. docs/kafka-retries.md shows this consumer.
import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Map;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.DeadLetterPublishingRecoverer;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.kafka.listener.KafkaMessageListenerContainer;
import org.springframework.kafka.listener.MessageListener;
import org.springframework.util.backoff.FixedBackOff;

public class Spring {
    public static void main(String[] arguments) throws Exception {
        String group = arguments[0], topic = arguments[1];
        Map<String, Object> config = Map.of("bootstrap.servers", System.getenv("KAFKA"), "group.id", group, "enable.auto.commit", false,
            "max.request.size", 2 << 20);
        var consumers = new DefaultKafkaConsumerFactory<>(config, new StringDeserializer(), new StringDeserializer());
        var template = new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(config, new StringSerializer(), new StringSerializer()));

        var recoverer = new DeadLetterPublishingRecoverer(template, (r, error) -> new TopicPartition(group + ".failed", -1));
        recoverer.addHeadersFunction((r, error) -> new RecordHeaders()
            .add("millrace-error", String.valueOf(error.getCause()).getBytes(UTF_8))
            .add("millrace-permanent", String.valueOf(error.getCause() instanceof IllegalArgumentException).getBytes(UTF_8)));
        var container = new KafkaMessageListenerContainer<>(consumers, new ContainerProperties(topic, group + ".inbox"));
        container.setCommonErrorHandler(new DefaultErrorHandler(recoverer, new FixedBackOff(0, 0)));

        container.setupMessageListener((MessageListener<String, String>) r -> handle(r.value()));
        container.start();
    }

    static void handle(String value) {
        switch (value) {
            case "fails" -> throw new IllegalStateException("the database is away");
            case "invalid" -> throw new IllegalArgumentException("the order is invalid");
            default -> System.out.println("done " + value);
        }
    }
}
