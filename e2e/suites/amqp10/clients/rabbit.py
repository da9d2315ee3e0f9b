"""RabbitMQ's Python client: topology over links, a publish, and a consumer."""

import os

import rabbitmq_amqp_python_client as client
from rabbitmq_amqp_python_client.qpid.proton._utils import SendException


class Handler(client.AMQPMessagingHandler):  # type: ignore[misc]
    def on_amqp_message(self, event: client.Event) -> None:
        self.delivery_context.accept(event)
        received.append(bytes(event.message.body))
        raise StopIteration


received: list[bytes] = []
environment = client.Environment(uri=f"amqp://guest:guest@127.0.0.1:{os.environ['AMQP_PORT']}/")
connection = environment.connection()
connection.dial()
management = connection.management()
management.declare_exchange(client.ExchangeSpecification(name="python"))
management.declare_queue(client.QuorumQueueSpecification(name="python"))
binding = management.bind(client.ExchangeToQueueBindingSpecification(source_exchange="python", destination_queue="python", binding_key="a key"))

publisher = connection.publisher(client.AddressHelper.exchange_address("python", "a key"))
assert publisher.publish(client.Message(body=b"hello")).remote_state == client.OutcomeState.ACCEPTED
assert management.queue_info("python").message_count == 1
consumer = connection.consumer(client.AddressHelper.queue_address("python"), message_handler=Handler())
try:
    consumer.run()
except StopIteration:
    consumer.close()
assert received == [b"hello"], received

management.unbind(binding)
try:
    publisher.publish(client.Message(body=b"nobody"))
    raise AssertionError("a message without a route was accepted")
except SendException as refusal:
    assert refusal.state == client.OutcomeState.RELEASED
management.delete_queue("python")
environment.close()
