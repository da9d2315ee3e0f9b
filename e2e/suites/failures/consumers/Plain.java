// Usage: java Plain.java GROUP TOPIC. docs/kafka-retries.md shows this consumer.
import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Plain {
    public static void main(String[] arguments) throws Exception {
        String group = arguments[0], topic = arguments[1];
        Map<String, Object> config = Map.of("bootstrap.servers", System.getenv("KAFKA"), "group.id", group, "enable.auto.commit", false,
            "max.request.size", 2 << 20);
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());

        consumer.subscribe(List.of(topic, group + ".inbox"));
        while (true) {
            for (var r : consumer.poll(Duration.ofSeconds(1))) {
                try {
                    handle(r.value());
                } catch (RuntimeException error) {
                    var report = new ProducerRecord<>(group + ".failed", null, r.key(), r.value(), List.of(r.headers().toArray()));
                    report.headers()
                        .add("millrace-source", (r.topic() + ":" + r.partition() + ":" + r.offset()).getBytes(UTF_8))
                        .add("millrace-error", error.toString().getBytes(UTF_8))
                        .add("millrace-permanent", String.valueOf(error instanceof IllegalArgumentException).getBytes(UTF_8));
                    producer.send(report).get();
                }
            }
            consumer.commitSync();
        }
    }

    static void handle(String value) {
        switch (value) {
            case "fails" -> throw new IllegalStateException("the database is away");
            case "invalid" -> throw new IllegalArgumentException("the order is invalid");
            default -> System.out.println("done " + value);
        }
    }
}
