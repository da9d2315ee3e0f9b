import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.SaslAuthenticationException;
import org.apache.kafka.common.errors.SslAuthenticationException;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KafkaClient {
    private static final String SECURITY = "org.apache.kafka.common.security.";

    private static Map<String, Object> with(Map<String, Object> config, Map<String, Object> more) {
        var all = new HashMap<>(config);
        all.putAll(more);
        return all;
    }

    private static Map<String, Object> tls(String listener, String protocol) {
        return Map.of("bootstrap.servers", Suite.address(listener), "security.protocol", protocol,
                "ssl.truststore.type", "PEM", "ssl.truststore.location", Suite.path("ca.crt").toString());
    }

    private static Map<String, Object> byCertificate(String name) {
        return with(tls("SSL", "SSL"), Map.of("ssl.keystore.type", "PEM", "ssl.keystore.location", Suite.path(name + ".pem").toString()));
    }

    private static Map<String, Object> byPassword(String listener, String mechanism, String user, String password, String options) {
        var module = mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
        return with(tls(listener, "SASL_SSL"), Map.of("sasl.mechanism", mechanism, "sasl.jaas.config",
                "%s%s required username=\"%s\" password=\"%s\" %s;".formatted(SECURITY, module, user, password, options)));
    }

    private static Map<String, Object> byToken(String file) {
        // Clients with equal JAAS text share one login, so the text names the file.
        return with(tls("SASL_SSL", "SASL_SSL"), Map.of("sasl.mechanism", "OAUTHBEARER",
                "sasl.jaas.config", SECURITY + "oauthbearer.OAuthBearerLoginModule required file=\"" + file + "\";",
                "sasl.login.callback.handler.class", SECURITY + "oauthbearer.OAuthBearerLoginCallbackHandler",
                "sasl.oauthbearer.token.endpoint.url", "file://" + Suite.path(file)));
    }

    private static KafkaProducer<String, String> producer(Map<String, Object> config) {
        return new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    }

    /** Writes to each partition of a new topic, and reads them in a group. */
    private static void roundTrip(Map<String, Object> config, NewTopic topic, int partitions) throws Exception {
        try (var admin = Admin.create(config)) {
            admin.createTopics(List.of(topic)).all().get();
        }
        try (var producer = producer(config)) {
            for (int i = 0; i < Suite.MESSAGES.size(); i++) {
                producer.send(new ProducerRecord<>(topic.name(), i % partitions, null, Suite.MESSAGES.get(i))).get();
            }
        }
        var received = new ArrayList<String>();
        var group = with(config, Map.of("group.id", topic.name(), "auto.offset.reset", "earliest"));
        try (var consumer = new KafkaConsumer<>(group, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic.name()));
            while (received.size() < Suite.MESSAGES.size()) {
                consumer.poll(Duration.ofMillis(100)).forEach(record -> received.add(record.value()));
            }
            consumer.commitSync();
        }
        assertEquals(Suite.MESSAGES.stream().sorted().toList(), received.stream().sorted().toList());
    }

    private static Throwable failure(Map<String, Object> config) {
        try (var admin = Admin.create(config)) {
            return assertThrows(ExecutionException.class, () -> admin.describeTopics(List.of("denied")).allTopicNames().get()).getCause();
        }
    }

    private static void check(String name, Map<String, Object> right, Map<String, Object> wrong, Class<?> refusal) throws Exception {
        roundTrip(right, new NewTopic("allowed-java-" + name, 1, (short) 1), 1);
        assertInstanceOf(TopicAuthorizationException.class, failure(right));
        assertInstanceOf(refusal, failure(wrong));
    }

    @Test
    void certificate() throws Exception {
        check("certificate", byCertificate("client"), byCertificate("expired"), SslAuthenticationException.class);
    }

    @ParameterizedTest
    @CsvSource({"PLAIN,plain", "SCRAM-SHA-256,app", "SCRAM-SHA-512,app"})
    void password(String mechanism, String user) throws Exception {
        check(mechanism, byPassword("SASL_SSL", mechanism, user, user + "-secret", ""),
                byPassword("SASL_SSL", mechanism, user, "wrong", ""), SaslAuthenticationException.class);
    }

    @Test
    void oauthbearer() throws Exception {
        check("oauthbearer", byToken("right.jwt"), byToken("wrong.jwt"), SaslAuthenticationException.class);
    }

    @Test
    void delegationToken() throws Exception {
        var id = Suite.text("token-id");
        check("delegation-token", byPassword("SASL_SSL", "SCRAM-SHA-512", id, Suite.text("token-hmac"), "tokenauth=\"true\""),
                byPassword("SASL_SSL", "SCRAM-SHA-512", id, "d3Jvbmc=", "tokenauth=\"true\""), SaslAuthenticationException.class);
    }

    private static double metric(KafkaProducer<?, ?> producer, String name) {
        return producer.metrics().entrySet().stream().filter(metric -> metric.getKey().name().equals(name))
                .mapToDouble(metric -> (Double) metric.getValue().metricValue()).sum();
    }

    @Test
    void reauthentication() throws Exception {
        try (var producer = producer(byPassword("SHORT_SESSIONS", "SCRAM-SHA-512", "app", "app-secret", ""))) {
            while (metric(producer, "successful-reauthentication-total") < 2) {
                producer.send(new ProducerRecord<>("allowed-java-again", "x")).get();
            }
            assertEquals(0, metric(producer, "failed-reauthentication-total"));
        }
    }

    /** The names of all three brokers resolve to the address of the first, and each leads one partition. */
    @Test
    void throughOneAddress() throws Exception {
        var topic = new NewTopic("java-routed", Map.of(0, List.of(1, 2, 3), 1, List.of(2, 3, 1), 2, List.of(3, 1, 2)));
        roundTrip(byPassword("ONE_ADDRESS", "PLAIN", "admin", "admin-secret", ""), topic, 3);
    }
}
