import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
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
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Materialized;

/**
 * MovedSums SOURCE TARGET STATE: counts the orders of each customer in a state store, with exactly_once_v2, and moves between
 * the clusters while orders arrive. Each line on its input starts the next step. The output must count from 1 to the number of
 * each customer's orders, without a gap or a repeat.
 */
public final class MovedSums {
    private static final String ORDERS = "orders", COUNTS = "counts";
    private static final int PARTITIONS = 2, CUSTOMERS = 17;

    private final AtomicLong ordered = new AtomicLong();
    private final Map<String, Long> counts = new HashMap<>();
    private volatile String ordersGoTo;
    private volatile Exception failedWrite;
    private KafkaConsumer<String, String> reader;
    private KafkaStreams streams;
    private long counted;

    public static void main(String[] arguments) {
        try {
            new MovedSums().run(arguments[0], arguments[1], Path.of(arguments[2]));
        } catch (Throwable failure) {
            failure.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }

    private void run(String source, String target, Path state) throws Exception {
        BufferedReader steps = new BufferedReader(new InputStreamReader(System.in));
        steps.readLine();
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", source))) {
            admin.createTopics(List.of(new NewTopic(ORDERS, PARTITIONS, (short) 1), new NewTopic(COUNTS, PARTITIONS, (short) 1))).all().get();
        }
        Thread shop = order(source);
        start(source, state.resolve("first"));
        await(() -> counted >= 500);
        System.out.println("running at the source");

        steps.readLine();
        ordersGoTo = null;
        shop.join();
        shop = order(target);
        long forwarded = ordered.get() + 200;
        await(() -> counted >= forwarded);
        streams.close();
        System.out.println("stopped, and the input is forwarded");

        // The empty folder makes the application restore its store from the copied changelog.
        steps.readLine();
        start(target, state.resolve("second"));
        long afterPromotion = ordered.get() + 200;
        await(() -> counted >= afterPromotion);
        ordersGoTo = null;
        shop.join();
        await(() -> counted >= ordered.get());
        streams.close();
        for (int customer = 0; customer < CUSTOMERS; customer++) {
            long expected = (ordered.get() - customer + CUSTOMERS - 1) / CUSTOMERS;
            if (counts.get("customer-" + customer) != expected) {
                throw new AssertionError("the counts are " + counts + " for " + ordered + " orders");
            }
        }
        System.out.println("exact");
    }

    /** Places a hundred orders a second with an idempotent producer. */
    private Thread order(String brokers) {
        ordersGoTo = brokers;
        Thread shop = new Thread(() -> {
            try (var producer = new KafkaProducer<>(Map.of("bootstrap.servers", brokers), new StringSerializer(), new StringSerializer())) {
                while (ordersGoTo != null) {
                    long order = ordered.getAndIncrement();
                    producer.send(new ProducerRecord<>(ORDERS, Long.toString(order), "customer-" + order % CUSTOMERS), (place, failure) -> {
                        if (failure != null) {
                            failedWrite = failure;
                        }
                    });
                    Thread.sleep(10);
                }
            } catch (Exception failure) {
                failedWrite = failure;
            }
        });
        shop.start();
        return shop;
    }

    /** Starts the application, and reads its output from the beginning. */
    private void start(String brokers, Path state) {
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream(ORDERS).map((order, customer) -> KeyValue.pair(customer, order))
            .groupByKey().count(Materialized.as("counts")).toStream().mapValues(count -> Long.toString(count)).to(COUNTS);
        Properties config = new Properties();
        config.putAll(Map.of("application.id", "sums", "bootstrap.servers", brokers, "processing.guarantee", "exactly_once_v2",
            "state.dir", state.toString(), "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class,
            "statestore.cache.max.bytes", 0, "main.consumer.session.timeout.ms", 10_000));
        streams = new KafkaStreams(builder.build(), config);
        streams.start();
        if (reader != null) {
            reader.close();
        }
        counts.clear();
        counted = 0;
        reader = new KafkaConsumer<>(Map.of("bootstrap.servers", brokers, "isolation.level", "read_committed", "auto.offset.reset", "earliest"),
            new StringDeserializer(), new StringDeserializer());
        reader.assign(IntStream.range(0, PARTITIONS).mapToObj(partition -> new TopicPartition(COUNTS, partition)).toList());
    }

    private void await(BooleanSupplier condition) {
        while (!condition.getAsBoolean()) {
            if (failedWrite != null || streams.state() == KafkaStreams.State.ERROR) {
                throw new AssertionError("the application is " + streams.state(), failedWrite);
            }
            for (var record : reader.poll(Duration.ofMillis(100))) {
                long expected = counts.merge(record.key(), 1L, Long::sum);
                if (Long.parseLong(record.value()) != expected) {
                    throw new AssertionError(record.key() + " has the count " + record.value() + " in place of " + expected);
                }
                counted++;
            }
        }
    }
}
