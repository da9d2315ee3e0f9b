import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StoreQueryParameters;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.QueryableStoreTypes;

/**
 * Joins orders with their payments and sums the amounts for each customer in a state store. The input never pauses, and each
 * broker is killed once. A second instance with an empty state folder then restores the stores from their changelogs and goes on.
 * Each order must be joined once, and the sums in the output and in the store must be exact.
 */
public final class Revenue {
    private static final String BROKERS = System.getenv("KAFKA");
    private static final String NAME = "revenue-" + System.currentTimeMillis();
    private static final String ORDERS = NAME + "-orders", PAYMENTS = NAME + "-payments", PAID = NAME + "-paid", SUMS = NAME + "-sums";
    private static final String STORE = "sums";
    private static final int PARTITIONS = 3;
    private static final int CUSTOMERS = 17;
    private static final int ORDERS_PER_TURN = 20;
    /** A payment follows its order by so many orders, so that the join has to keep state. */
    private static final int PAYMENT_DELAY = 150;
    private static final Duration PATIENCE = Duration.ofMinutes(3);

    private final KafkaProducer<String, String> producer =
        new KafkaProducer<>(Map.of("bootstrap.servers", BROKERS), new StringSerializer(), new StringSerializer());
    private final KafkaConsumer<String, String> reader = new KafkaConsumer<>(
        Map.of("bootstrap.servers", BROKERS, "isolation.level", "read_committed", "auto.offset.reset", "earliest"),
        new StringDeserializer(), new StringDeserializer());
    private final Map<String, String> expectedSums = new HashMap<>();
    private final Map<String, String> sums = new HashMap<>();
    private final Set<String> paid = new HashSet<>();
    private KafkaStreams streams;
    private int ordered;

    public static void main(String[] arguments) {
        try {
            new Revenue().run(Path.of(arguments[0]));
        } catch (Throwable failure) {
            failure.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }

    private static Topology topology() {
        StreamsBuilder builder = new StreamsBuilder();
        KStream<String, String> paid = builder.<String, String>stream(ORDERS).join(builder.<String, String>stream(PAYMENTS),
            (customer, amount) -> customer + " " + amount, JoinWindows.ofTimeDifferenceWithNoGrace(Duration.ofHours(1)));
        paid.to(PAID);
        paid.map((order, both) -> KeyValue.pair(both.split(" ")[0], both.split(" ")[1]))
            .groupByKey().reduce(Revenue::add, Materialized.as(STORE)).toStream().to(SUMS);
        return builder.build();
    }

    private static String add(String a, String b) {
        return Long.toString(Long.parseLong(a) + Long.parseLong(b));
    }

    private void run(Path work) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", BROKERS))) {
            admin.createTopics(Stream.of(ORDERS, PAYMENTS, PAID, SUMS).map(topic -> new NewTopic(topic, PARTITIONS, (short) -1)).toList()).all().get();
        }
        reader.assign(Stream.of(PAID, SUMS).flatMap(topic -> IntStream.range(0, PARTITIONS).mapToObj(p -> new TopicPartition(topic, p))).toList());
        start(work.resolve("first"));
        feedUntilNewOutput("after the start");
        for (int broker = 0; broker < 3; broker++) {
            kill(broker);
            feedUntilNewOutput("after broker " + broker + " was killed");
        }
        streams.close();
        start(work.resolve("second"));
        feedUntilNewOutput("from the second instance");
        for (int order = ordered - PAYMENT_DELAY; order < ordered; order++) {
            pay(order);
        }
        producer.flush();
        await("exact sums in the output", () -> paid.size() == ordered && sums.equals(expectedSums));
        Map<String, String> stored = new HashMap<>();
        try (var all = streams.store(StoreQueryParameters.fromNameAndType(STORE, QueryableStoreTypes.<String, String>keyValueStore())).all()) {
            all.forEachRemaining(entry -> stored.put(entry.key, entry.value));
        }
        streams.close();
        if (!stored.equals(expectedSums)) {
            throw new AssertionError("the store has " + stored + ", expected " + expectedSums);
        }
        System.out.println(ordered + " orders were each joined once, and the sums of " + stored.size() + " customers are exact");
    }

    private void start(Path state) {
        Properties config = new Properties();
        config.putAll(Map.of("application.id", NAME, "bootstrap.servers", BROKERS, "processing.guarantee", "exactly_once_v2",
            "state.dir", state.toString(), "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class,
            // An instance does not leave its group when it closes.
            "main.consumer.session.timeout.ms", 10_000));
        streams = new KafkaStreams(topology(), config);
        streams.start();
    }

    /** Local mode starts the broker again. */
    private static void kill(int broker) throws Exception {
        ProcessHandle process = ProcessHandle.of(Long.parseLong(System.getenv("SERVER"))).orElseThrow().children()
            .filter(child -> child.info().commandLine().orElse("").contains("broker-" + broker + ".properties")).findFirst().orElseThrow();
        process.destroyForcibly();
        process.onExit().get();
    }

    /** Returns when an order is paid that was placed some seconds after this call began. */
    private void feedUntilNewOutput(String when) {
        String awaited = Integer.toString(ordered + 50 * ORDERS_PER_TURN);
        await("output " + when, () -> {
            for (int i = 0; i < ORDERS_PER_TURN; i++, ordered++) {
                producer.send(new ProducerRecord<>(ORDERS, Integer.toString(ordered), customer(ordered)));
                if (ordered >= PAYMENT_DELAY) {
                    pay(ordered - PAYMENT_DELAY);
                }
            }
            return paid.contains(awaited);
        });
        System.out.println("output " + when + ": " + paid.size() + " orders are paid");
    }

    private static String customer(int order) {
        return "customer-" + order % CUSTOMERS;
    }

    private void pay(int order) {
        String amount = Integer.toString(1 + order * 31 % 1000);
        expectedSums.merge(customer(order), amount, Revenue::add);
        producer.send(new ProducerRecord<>(PAYMENTS, Integer.toString(order), amount));
    }

    /** Reads the outputs, and asks for the condition ten times a second. */
    private void await(String subject, BooleanSupplier condition) {
        Instant deadline = Instant.now().plus(PATIENCE);
        while (!condition.getAsBoolean()) {
            if (Instant.now().isAfter(deadline) || streams.state() == KafkaStreams.State.ERROR) {
                throw new AssertionError("no " + subject + "; the application is " + streams.state() + ", " + paid.size() + " of " + ordered
                    + " orders are paid, the sums are " + sums + ", expected " + expectedSums);
            }
            for (Instant turn = Instant.now().plusMillis(100); Instant.now().isBefore(turn); ) {
                read();
            }
        }
    }

    private void read() {
        for (var record : reader.poll(Duration.ofMillis(50))) {
            if (record.topic().equals(SUMS)) {
                sums.put(record.key(), record.value());
            } else if (!paid.add(record.key())) {
                throw new AssertionError("order " + record.key() + " was joined twice");
            }
        }
    }
}
