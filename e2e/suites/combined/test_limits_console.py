"""The limits of the console, under the memory cap."""

import http.client
import re
import urllib.parse

from capped import KIB, MIB, Capped
from cases import metric
from lib.api import Refused
from lib.clients import send
from lib.wait import DEADLINE_S, until
from lib.wire.pipelined import CLOSED, Amqp, open_channel, publish, qos


class Console(Capped):
    def request(self, broker, path, form=None, cookie=""):
        host = f"127.0.0.1:{broker.ports['MANAGEMENT']}"
        connection = http.client.HTTPConnection(host, timeout=DEADLINE_S)
        self.addCleanup(connection.close)
        try:
            connection.request("GET" if form is None else "POST", f"/console/{path}", form, {"Origin": f"http://{host}", "Cookie": cookie})
            answer = connection.getresponse()
        except ConnectionError:
            raise Refused(CLOSED) from None
        text = answer.read().decode()
        if answer.status >= 400:
            raise Refused(answer.status, re.findall(r'(?:role="alert"|class="error")[^>]*>(.{0,200})', text, re.DOTALL))
        return answer, text

    def log_in(self, broker):
        return self.request(broker, "login", "user=guest&password=guest")[0].headers["Set-Cookie"].split(";")[0]

    def test_20_sessions_of_a_user(self):
        def statuses():
            return [self.request(broker, "", cookie=cookie)[0].status for cookie in cookies]

        broker = self.start()
        cookies = [self.log_in(broker) for _ in range(20)]
        self.assertEqual(statuses(), [200] * 20)
        cookies.append(self.log_in(broker))
        self.assertEqual(statuses(), [303] + [200] * 20)
        self.assertEqual(metric(broker, 'millrace_logins_evicted_total{stage="console"}'), 1)

    def test_4_mib_of_a_form(self):
        broker = self.start()
        cookie = self.log_in(broker)
        token = re.findall(r'name="token" value="(.+?)"', self.request(broker, "topic-new", cookie=cookie)[1])[0]
        form = urllib.parse.urlencode({"token": token, "name": "orders", "partitions": 1, "unused": ""})
        self.request(broker, "topic-new", form.ljust(4 * MIB, "x"), cookie)
        broker.admin("GET", "topics/orders")
        with self.refused(f"413|{CLOSED}"):
            self.request(broker, "topic-new", form.replace("orders", "others").ljust(4 * MIB + 1, "x"), cookie)

    def test_64_kib_of_a_shown_message(self):
        broker = self.start()
        broker.topic("orders")
        cookie = self.log_in(broker)
        for size in (64 * KIB, 64 * KIB + 1):
            offset = send(broker.producer(), "orders", b"~".rjust(size, b"x"))
            page = self.request(broker, f"message?kind=topic&name=orders&partition=0&offset={offset}", cookie=cookie)[1]
            self.assertEqual("x~" in page, size == 64 * KIB)

    def test_150_nodes_of_the_map(self):
        broker = self.start()
        cookie, channel = self.log_in(broker), broker.channel()
        # The exchange is a node too.
        for numbers, is_folded in ((range(149), False), ([149], True)):
            for n in numbers:
                channel.queue_declare(f"orders.{n}", durable=True)
                channel.queue_bind(f"orders.{n}", "amq.direct")
            self.assertEqual("orders.77" not in self.request(broker, "map", cookie=cookie)[1], is_folded)

    def test_20000_dead_letters_of_a_summary(self):
        broker = self.start()
        cookie, channel = self.log_in(broker), broker.channel()
        channel.queue_declare("dead", durable=True)
        channel.queue_declare("source", durable=True, arguments={"x-message-ttl": 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
        self.enterContext(Amqp(broker)).log_in().calls([open_channel(1), publish("source", 100) * 20_001 + qos()])
        until("the dead letters", lambda: channel.queue_declare("dead", passive=True).method.message_count == 20_001)
        page = self.request(broker, "letters?kind=queue&name=dead", cookie=cookie)[1]
        # A slow machine counts fewer, because the summary has a time limit too.
        self.assertLessEqual(int(re.findall(r"1 to 25 of ([\d,]+)", page)[0].replace(",", "")), 20_000)
