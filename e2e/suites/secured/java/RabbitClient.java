import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.rabbitmq.client.AuthenticationFailureException;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.DefaultSaslConfig;
import com.rabbitmq.client.ShutdownSignalException;
import com.rabbitmq.client.impl.CredentialsProvider;
import com.rabbitmq.client.impl.DefaultCredentialsRefreshService.DefaultCredentialsRefreshServiceBuilder;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.ssl.DefaultSslEngineFactory;
import org.junit.jupiter.api.Test;

/** RabbitMQ's Java client. It has no AMQPLAIN. */
class RabbitClient {
    /** The JDK cannot read PEM keys, so Kafka's client builds the context. */
    private static ConnectionFactory tls(String certificate) {
        var files = new HashMap<>(Map.of("ssl.truststore.type", "PEM", "ssl.truststore.location", Suite.path("ca.crt").toString()));
        if (certificate != null) {
            files.putAll(Map.of("ssl.keystore.type", "PEM", "ssl.keystore.location", Suite.path(certificate + ".pem").toString()));
        }
        var engines = new DefaultSslEngineFactory();
        engines.configure(new ConfigDef().withClientSslSupport().parse(files));
        var address = Suite.address("AMQPS").split(":");
        var factory = new ConnectionFactory();
        factory.setHost(address[0]);
        factory.setPort(Integer.parseInt(address[1]));
        factory.useSslProtocol(engines.sslContext());
        factory.enableHostnameVerification();
        factory.setAutomaticRecoveryEnabled(false);
        factory.setHandshakeTimeout(60_000);
        return factory;
    }

    private static ConnectionFactory byPassword(String password) {
        var factory = tls(null);
        factory.setUsername("app");
        factory.setPassword(password);
        return factory;
    }

    private static ConnectionFactory byCertificate(String name) {
        var factory = tls(name);
        factory.setSaslConfig(DefaultSaslConfig.EXTERNAL);
        return factory;
    }

    private static void roundTrip(Connection connection, String name) throws Exception {
        try (connection) {
            var queue = "allowed-java-" + name;
            var channel = connection.createChannel();
            channel.queueDeclare(queue, true, false, false, null);
            channel.confirmSelect();
            var received = new LinkedBlockingQueue<String>();
            channel.basicConsume(queue, true, (tag, delivery) -> received.add(new String(delivery.getBody(), UTF_8)), tag -> { });
            for (var body : Suite.MESSAGES) {
                channel.basicPublish("", queue, null, body.getBytes(UTF_8));
                assertEquals(body, received.take());
            }
            channel.waitForConfirmsOrDie();
            var denied = assertThrows(IOException.class, () -> channel.queueDeclare("denied", true, false, false, null));
            assertTrue(denied.getCause().getMessage().contains("reply-code=403"), denied.getCause().getMessage());
        }
    }

    @Test
    void plain() throws Exception {
        roundTrip(byPassword("app-secret").newConnection(), "plain");
        assertThrows(AuthenticationFailureException.class, byPassword("wrong")::newConnection);
    }

    @Test
    void external() throws Exception {
        roundTrip(byCertificate("client").newConnection(), "external");
        assertThrows(IOException.class, byCertificate(null)::newConnection);
        assertThrows(IOException.class, byCertificate("expired")::newConnection);
    }

    @Test
    void token() throws Exception {
        roundTrip(byPassword(Suite.text("right.jwt")).newConnection(), "token");
        assertThrows(AuthenticationFailureException.class, byPassword(Suite.text("wrong.jwt"))::newConnection);
    }

    /** A connection that replaces its token at once. */
    private static Connection updating(String first, String second) throws Exception {
        var factory = tls(null);
        factory.setCredentialsProvider(new CredentialsProvider() {
            private volatile boolean isRefreshed;

            public String getUsername() {
                return "app";
            }

            public String getPassword() {
                return isRefreshed ? second : first;
            }

            public Duration getTimeBeforeExpiration() {
                return isRefreshed ? Duration.ofHours(1) : Duration.ofSeconds(1);
            }

            public void refresh() {
                isRefreshed = true;
            }
        });
        factory.setCredentialsRefreshService(new DefaultCredentialsRefreshServiceBuilder().refreshDelayStrategy(left -> left).build());
        return factory.newConnection();
    }

    private static void awaitClosedByBroker(Connection connection) throws Exception {
        var closed = new CompletableFuture<ShutdownSignalException>();
        connection.addShutdownListener(closed::complete);
        assertFalse(closed.get().isInitiatedByApplication());
    }

    @Test
    void updateSecret() throws Exception {
        // The first connection of a JVM is slow, and must not use up the short token.
        awaitClosedByBroker(updating(Suite.text("right.jwt"), Suite.text("wrong.jwt")));
        var brief = new String(new ProcessBuilder(System.getenv("TOKEN"), "10").start().getInputStream().readAllBytes(), UTF_8);
        var updated = updating(brief, Suite.text("right.jwt"));
        awaitClosedByBroker(byPassword(brief).newConnection());
        roundTrip(updated, "updated");
    }
}
