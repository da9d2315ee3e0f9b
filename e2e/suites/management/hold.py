"""hold.py URL [QUEUE]: holds a connection, with a consumer of QUEUE, until somebody closes it, and prints what it was told."""

import sys

import pika

connection = pika.BlockingConnection(pika.URLParameters(sys.argv[1]))
for queue in sys.argv[2:]:
    connection.channel().basic_consume(queue, print)
try:
    while True:
        connection.process_data_events(time_limit=60)
except pika.exceptions.ConnectionClosed as closed:
    print(closed.reply_code, closed.reply_text)
