import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Admin calls, keyed records and a consumer group, with the client's defaults. Compiles against 2.8 and every later release. */
public final class RoundTrip {
    private static final int RECORDS = 300;
    private static final String BROKERS = System.getenv("KAFKA");

    public static void main(String[] arguments) throws Exception {
        String name = arguments[0];
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", BROKERS))) {
            expect("brokers", 3, admin.describeCluster().nodes().get().size());
            NewTopic topic = new NewTopic(name, 3, (short) 3).configs(Map.of("retention.ms", "3600000"));
            admin.createTopics(List.of(topic)).all().get();

            expect("records by key", produce(name), consume(name));

            ConfigResource resource = new ConfigResource(ConfigResource.Type.TOPIC, name);
            var configs = admin.describeConfigs(List.of(resource)).all().get();
            expect("retention.ms", "3600000", configs.get(resource).get("retention.ms").value());
            var offsets = admin.listConsumerGroupOffsets(name).partitionsToOffsetAndMetadata().get();
            expect("committed", (long) RECORDS, offsets.values().stream().mapToLong(o -> o.offset()).sum());
            var groups = admin.describeConsumerGroups(List.of(name)).all().get();
            expect("members after the close", 0, groups.get(name).members().size());
            admin.deleteTopics(List.of(name)).all().get();
        }
    }

    private static Map<String, List<String>> produce(String topic) throws Exception {
        Map<String, List<String>> sent = new HashMap<>();
        Map<String, Object> config = Map.of("bootstrap.servers", BROKERS, "acks", "all", "enable.idempotence", true);
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            List<Future<RecordMetadata>> answers = new ArrayList<>();
            for (int i = 0; i < RECORDS; i++) {
                String key = "key-" + i % 7;
                sent.computeIfAbsent(key, k -> new ArrayList<>()).add("value-" + i);
                answers.add(producer.send(new ProducerRecord<>(topic, key, "value-" + i)));
            }
            for (var answer : answers) {
                answer.get();
            }
        }
        return sent;
    }

    private static Map<String, List<String>> consume(String name) {
        Map<String, List<String>> received = new HashMap<>();
        Map<String, Object> config = Map.of("bootstrap.servers", BROKERS, "group.id", name, "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(name));
            for (int count = 0; count < RECORDS; ) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    received.computeIfAbsent(record.key(), k -> new ArrayList<>()).add(record.value());
                    count++;
                }
            }
            consumer.commitSync();
        }
        return received;
    }

    private static void expect(String subject, Object expected, Object found) {
        if (!Objects.equals(expected, found)) {
            throw new AssertionError(subject + ": expected " + expected + ", found " + found);
        }
    }
}
