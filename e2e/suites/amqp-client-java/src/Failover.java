import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import com.rabbitmq.client.BuiltinExchangeType;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.MessageProperties;
import com.rabbitmq.client.ShutdownSignalException;
import com.rabbitmq.client.impl.recovery.AutorecoveringConnection;
import java.io.IOException;
import java.util.HashSet;
import java.util.Map;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** The client knows the addresses of all three brokers, and the one that it is connected to is killed. */
@Isolated("the others are connected to that broker too")
class Failover {
  private static final int MESSAGES = 300;

  private static void publish(Channel channel, int first, int last) throws Exception {
    for (var number = first; number <= last; number++) {
      var body = ("message " + number).getBytes(UTF_8);
      channel.basicPublish("java-orders", "", MessageProperties.PERSISTENT_BASIC, body);
    }
    channel.waitForConfirmsOrDie(Brokers.PATIENCE_MS);
  }

  @Test
  void nothingConfirmedIsLostAndAllIsDeclaredAgain() throws Exception {
    try (var connection = Brokers.connect(Brokers.addresses());
        var channel = connection.createChannel();
        var receiving = connection.createChannel()) {
      channel.exchangeDeclare("java-orders", BuiltinExchangeType.FANOUT, true);
      var quorum = Map.<String, Object>of("x-queue-type", "quorum");
      channel.queueDeclare("java-orders", true, false, false, quorum);
      channel.queueBind("java-orders", "java-orders", "");
      var received = new LinkedBlockingQueue<String>();
      receiving.basicQos(20);
      receiving.basicConsume(
          "java-orders",
          false,
          (tag, message) -> {
            received.add(Recovering.text(message));
            try {
              receiving.basicAck(message.getEnvelope().getDeliveryTag(), false);
            } catch (ShutdownSignalException | IOException cut) {
              // It comes again.
            }
          },
          tag -> {});
      // What no other broker has.
      var unnamed = channel.queueDeclare().getQueue();
      channel.queueBind(unnamed, "java-orders", "");
      var copies = new LinkedBlockingQueue<String>();
      channel.basicConsume(unnamed, true, (tag, message) -> copies.add(Recovering.text(message)), tag -> {});
      var renamed = new LinkedBlockingQueue<String>();
      ((AutorecoveringConnection) connection)
          .addQueueRecoveryListener(
              (before, after) -> {
                if (before.equals(unnamed)) {
                  renamed.add(after);
                }
              });

      channel.confirmSelect();
      publish(channel, 1, MESSAGES / 2);
      var events = Recovering.watch(connection);
      Brokers.kill(connection);
      Recovering.awaitRecovery(events);
      publish(channel, MESSAGES / 2 + 1, MESSAGES);

      assertNotEquals(unnamed, Brokers.next(renamed));
      var last = "message " + MESSAGES;
      while (!Brokers.next(copies).equals(last)) {}
      var all = new HashSet<String>();
      while (all.size() < MESSAGES) {
        all.add(Brokers.next(received));
      }
      channel.queueDelete("java-orders");
      channel.exchangeDelete("java-orders");
    }
  }
}
