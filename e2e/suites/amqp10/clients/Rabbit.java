import com.rabbitmq.client.amqp.*;
import com.rabbitmq.client.amqp.impl.AmqpEnvironmentBuilder;
import java.util.List;
import java.util.concurrent.*;

/** RabbitMQ's Java client: each queue type, a filter, and a request with its direct reply. */
public class Rabbit {
    public static void main(String[] arguments) throws Exception {
        try (Environment environment = new AmqpEnvironmentBuilder().build();
                Connection connection = environment.connectionBuilder().host("127.0.0.1").port(Integer.parseInt(System.getenv("AMQP_PORT")))
                        .username("guest").password("guest").build()) {
            for (var type : List.of(Management.QueueType.CLASSIC, Management.QueueType.QUORUM, Management.QueueType.STREAM)) {
                sendAndReceive(connection, type);
            }
            connection.management().queue("requests").declare();
            try (Responder responder = connection.responderBuilder().requestQueue("requests").handler((context, request) -> context.message(request.body())).build();
                    Requester requester = connection.requesterBuilder().requestAddress().queue("requests").requester().build()) {
                expect("ping", new String(requester.publish(requester.message("ping".getBytes())).get(30, TimeUnit.SECONDS).body()));
            }
        }
    }

    static void sendAndReceive(Connection connection, Management.QueueType type) throws Exception {
        String queue = connection.management().queue("java " + type).type(type).declare().name();
        Publisher publisher = connection.publisherBuilder().queue(queue).build();
        var outcomes = new LinkedBlockingQueue<Publisher.Status>();
        for (int n = 0; n < 1000; n++) {
            publisher.publish(publisher.message(new byte[100]).property("n", n), context -> outcomes.add(context.status()));
        }
        for (int n = 0; n < 1000; n++) {
            expect(Publisher.Status.ACCEPTED, outcomes.poll(30, TimeUnit.SECONDS));
        }
        var numbers = new LinkedBlockingQueue<Object>();
        ConsumerBuilder builder = connection.consumerBuilder().queue(queue).messageHandler((context, message) -> {
            context.accept();
            numbers.add(message.property("n"));
        });
        int step = type == Management.QueueType.STREAM ? 7 : 1;
        if (step > 1) {
            builder.stream().offset(ConsumerBuilder.StreamOffsetSpecification.FIRST).filter().sql("n % 7 = 0");
        }
        try (Consumer consumer = builder.build()) {
            for (int n = 0; n < 1000; n += step) {
                expect(n, numbers.poll(30, TimeUnit.SECONDS));
            }
            consumer.pause();
        }
        publisher.close();
        connection.management().queueDelete(queue);
    }

    static void expect(Object expected, Object actual) {
        if (!expected.equals(actual)) {
            throw new AssertionError("expected " + expected + ", got " + actual);
        }
    }
}
