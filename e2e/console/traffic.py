"""traffic.py: produces the flights of the example at a few hundred a second, until it is stopped or they end."""

import json
import math
import os
import time

import flights
from confluent_kafka import Producer

producer = Producer({"bootstrap.servers": os.environ["KAFKA"], "client.id": "flights-producer", "linger.ms": 100})
for row in flights.rows():
    producer.produce(flights.TOPIC, json.dumps(row), key=flights.key(row))
    # The first day comes at once, with its cancelled and its faulty flights.
    if row["id"] > 1000 and row["id"] % 50 == 0:
        producer.poll(0)
        time.sleep(0.25 + 0.1 * math.sin(time.monotonic() / 15))
