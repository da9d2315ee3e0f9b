"""The image without arguments, under containerd, with the variables and files of Kafka's and RabbitMQ's images."""

import http.cookiejar
import json
import re
import shlex
import time
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pika
import pytest
import yaml
from commands import PATIENCE_SECONDS, ROOT, Word, run, server, succeeds
from confluent_kafka import Consumer, KafkaException, Producer
from containers import Container, make_bridge, until

Start = Callable[..., Container]
MANUAL = (ROOT / "docs/containers.md").read_text()
SERVICES = {name: service for text in re.findall(r"```yaml\n(services:.*?)```", MANUAL, re.DOTALL) for name, service in yaml.safe_load(text)["services"].items()}


@pytest.fixture(scope="module")
def ctr(archive: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Word]]:
    folder = tmp_path_factory.mktemp("containerd")
    address, settings = folder / "socket", folder / "containerd.toml"
    settings.write_text('version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]\n')
    command: list[Word] = ["ctr", "--address", address, "--namespace", "millrace-packaging"]
    with server("containerd", "--log-level=error", "--config", settings, "--root", folder / "root", "--state", folder / "state", "--address", address) as wait_for:
        wait_for(lambda: address.exists() and succeeds(*command, "images", "list"))
        run(*command, "images", "import", archive)
        make_bridge()
        yield command


@pytest.fixture
def start(ctr: list[Word], tmp_path: Path) -> Iterator[Start]:
    started: list[Container] = []

    def one(host: str, variables: dict[str, Any] | None = None, mounts: dict[str, Path] | None = None, command: str | list[str] = "") -> Container:
        started.append(Container(ctr, tmp_path, host, variables or {}, mounts or {}, command.split() if isinstance(command, str) else command))
        return started[-1]

    yield one
    for container in started:
        container.stop()
        print(container.log())


def volume(path: Path) -> Path:
    path.mkdir()
    path.chmod(0o1777)
    return path


def through_kafka(port: int, topic: str, count: int = 1, **login: str) -> list[bytes | None]:
    """Produces one record, and reads `count` in a new group."""
    settings: dict[str, Any] = {"bootstrap.servers": f"127.0.0.1:{port}", "broker.address.family": "v4"} | {key.replace("_", "."): value for key, value in login.items()}
    producer = Producer(settings)
    producer.produce(topic, b"hello", partition=0)
    assert producer.flush(60) == 0
    consumer = Consumer(settings | {"group.id": str(time.monotonic_ns()), "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    values = [record.value() for record in consumer.consume(count, 60)]
    consumer.close()
    return values


def amqp(port: int, login: str = "guest:guest", vhost: str = "%2F") -> Any:
    return pika.BlockingConnection(pika.URLParameters(f"amqp://{login}@127.0.0.1:{port}/{vhost}"))


def through_amqp(connection: Any, queue: str) -> bytes:
    """Publishes one persistent message, and returns the first of the queue, which stays there."""
    with connection, connection.channel() as channel:
        channel.queue_declare(queue, durable=True)
        channel.confirm_delivery()
        channel.basic_publish("", queue, f"after {channel.queue_declare(queue, passive=True).method.message_count}", pika.BasicProperties(delivery_mode=2))
        return bytes(channel.basic_get(queue)[2])


def overview(port: int, user: str, password: str) -> str:
    browser = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor(http.cookiejar.CookieJar()))
    origin, form = f"http://127.0.0.1:{port}", urllib.parse.urlencode({"user": user, "password": password}).encode()
    browser.open(urllib.request.Request(f"{origin}/console/login", form, {"Origin": origin}))
    return str(browser.open(f"{origin}/console/").read().decode())


def test_without_variables_it_serves_every_protocol_and_warns_of_its_password(start: Start) -> None:
    container = start("a").await_startup()
    assert through_kafka(container.publish(9092, 9092), "plain") == [b"hello"]
    assert through_amqp(amqp(container.publish(5672)), "plain") == b"after 0"
    assert run("curl", "--noproxy", "*", "--silent", f"127.0.0.1:{container.publish(8081)}/subjects") == "[]"
    assert not container.is_open(9644) and not container.is_open(7644)
    assert container.execute("/millrace", "health").stdout == "ready\n"

    console = container.publish(15672)
    assert "has the default password" in container.log() and "has the default password" in overview(console, "guest", "guest")
    assert container.execute("rabbitmqctl", "change_password", "guest", "other").returncode == 0
    page = overview(console, "guest", "other")
    assert "Brokers by zone" in page and "has the default password" not in page
    assert container.stop("TERM") == 0


def test_the_kafka_service_of_the_manual_serves_the_host_and_the_network(start: Start) -> None:
    container = start("kafka", SERVICES["kafka"]["environment"] | {"KAFKA_HEAP_OPTS": "-Xmx1G"}).await_startup()
    assert through_kafka(container.publish(9092, 9092), "orders") == [b"hello"]
    inside = Producer({"bootstrap.servers": f"{container.address}:29092"}).list_topics("orders", 60)
    assert [(broker.host, broker.port) for broker in inside.brokers.values()] == [("kafka", 29092)]
    assert len(inside.topics["orders"].partitions) == 6
    assert "KAFKA_HEAP_OPTS is ignored" in container.log()


def test_the_rabbitmq_service_of_the_manual_keeps_its_login_and_its_volume(start: Start, tmp_path: Path) -> None:
    service, mounts = SERVICES["rabbitmq"], {"/var/lib/rabbitmq": volume(tmp_path / "volume")}
    container = start("rabbitmq", service["environment"], mounts)
    # A client that connects as soon as the port is open finds its user.
    until("the port", lambda: container.is_open(5672))
    port = container.publish(5672)
    assert through_amqp(amqp(port, "shop:example", "orders"), "mail") == b"after 0"
    assert container.await_startup().execute(*service["healthcheck"]["test"][1:]).returncode == 0
    assert "mail" in container.execute("rabbitmqctl", "-p", "orders", "list_queues").stdout
    assert "orders" in container.execute("/millrace", "vhost", "list").stdout
    assert "shop" in container.execute("/millrace", "amqpctl", "list_users").stdout
    with pytest.raises(pika.exceptions.ProbableAuthenticationError):
        amqp(port)
    assert not container.is_open(9092) and not container.is_open(8081)
    assert "default password" not in container.log()

    container.stop()
    container = start("rabbitmq", service["environment"], mounts).await_startup()
    assert through_amqp(amqp(container.publish(5672), "shop:example", "orders"), "mail") == b"after 0"
    assert container.execute("rabbitmqctl", "-p", "orders", "list_queues", "--silent").stdout.split() == ["mail", "2"]


def test_the_usual_health_checks_pass_until_an_alarm_fails_those_that_ask_for_it(start: Start) -> None:
    container = start("a").await_startup()
    checks = re.findall(r"^\| `(.*?)`.* \| (ready|no alarm)", MANUAL.split("## Health checks")[1].split("\n## ")[0], re.MULTILINE)
    assert {meaning for _, meaning in checks} == {"ready", "no alarm"}
    for line, _ in checks:
        assert container.execute("/bin/sh", "-c", f"{line} >/dev/null 2>&1 || exit 1").returncode == 0, line
        assert container.execute(*line.split()).returncode == 0, line
    assert container.execute("rabbitmqctl", "set_vm_memory_high_watermark", "0").returncode == 0
    until("the alarm", lambda: "memory alarm" in container.execute("rabbitmq-diagnostics", "check_local_alarms").stderr)
    for line, meaning in checks:
        assert container.execute("/bin/sh", "-c", line).returncode == (meaning == "no alarm"), line
    unknown = container.execute("/bin/sh", "-c", "netstat -ltn")
    assert unknown.returncode == 127 and "/millrace, health" in unknown.stderr


def finished(container: Container) -> tuple[int, str]:
    """The exit code and the output of a service that ends by itself."""
    container.process.wait(PATIENCE_SECONDS)
    return container.stop(), container.log()


def test_an_init_service_waits_for_the_broker_and_creates_topics(start: Start) -> None:
    script = SERVICES["topics"]["command"][0].replace("$$", "$")
    init = start("a", command=[*SERVICES["topics"]["entrypoint"], script])
    kafka = start("kafka", SERVICES["kafka"]["environment"])
    assert finished(init) == (0, "Created topic orders.\nCreated topic payments.\n")

    address = ["--bootstrap-server", "kafka:29092"]
    code, names = finished(start("a", command=["/millrace", "kafka-topics", *address, "--list", "--exclude-internal"]))
    assert (code, names) == (0, "orders\npayments\n")

    def topics(line: str) -> tuple[int, str]:
        done = kafka.execute("/opt/bitnami/kafka/bin/kafka-topics.sh", *address, *line.split())
        return done.returncode, done.stdout

    assert topics("--create --topic orders --if-not-exists") == (0, "")
    assert topics("--create --topic orders") == (1, "Error while executing topic command : Topic 'orders' already exists.\n")
    assert topics("--create --topic prices --partitions 1 --config cleanup.policy=compact")[0] == 0
    assert topics("--alter --topic prices --partitions 2") == (0, "")
    head, *partitions = topics("--describe --topic prices")[1].splitlines()
    assert re.fullmatch(r"Topic: prices\tTopicId: [\w-]{22}\tPartitionCount: 2\tReplicationFactor: 1\tConfigs: .*cleanup.policy=compact.*", head)
    assert partitions == [f"\tTopic: prices\tPartition: {number}\tLeader: 1\tReplicas: 1\tIsr: 1" for number in (0, 1)]
    assert topics("--delete --topic p.*") == (0, "")
    assert topics("--describe --topic prices")[0] == 1


def test_kafka_topics_obeys_or_refuses_a_login_and_a_check_needs_none(start: Start, tmp_path: Path) -> None:
    files = volume(tmp_path / "files")
    login = 'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=PlainLoginModule required username="app" password="{}";'
    (files / "right").write_text(login.format("pw"))
    (files / "wrong").write_text(login.format("s3cret"))
    (files / "store").write_text("security.protocol=SSL\nssl.truststore.location=/files/right")
    variables = {"KAFKA_ADVERTISED_LISTENERS": "SASL_PLAINTEXT://elsewhere:9092", "KAFKA_CLIENT_USERS": "app", "KAFKA_CLIENT_PASSWORDS": "pw"}
    container = start("kafka", variables, {"/files": files}).await_startup()
    tool = ["kafka-topics", "--bootstrap-server", "localhost:9092"]
    for file, code, text in ("wrong", 1, "login"), ("store", 1, "PEM"), ("right", 0, "Created topic orders."):
        done = container.execute(*tool, "--create", "--topic", "orders", "--command-config", f"/files/{file}")
        assert done.returncode == code and text in done.stdout + done.stderr and "s3cret" not in done.stderr, done
    check = container.execute(*tool, "--list")
    assert (check.returncode, check.stdout) == (0, "orders\n")
    assert container.execute("kafka-broker-api-versions", *tool[1:]).returncode == 0
    for check_tool in [*tool, "--list"], ["kafka-broker-api-versions", *tool[1:]]:
        refused = container.execute(*check_tool, "--command-config", "/files/wrong")
        assert (refused.returncode, refused.stdout) == (1, "") and "login" in refused.stderr, refused


@pytest.mark.parametrize(
    ("command", "port"),
    [
        ("rabbitmq-server", 5672),
        ("docker-entrypoint.sh rabbitmq-server", 5672),
        ("bash -c 'rabbitmq-plugins enable --offline rabbitmq_mqtt && rabbitmq-server'", 1883),
        ("sh -c 'echo listeners.tcp.default = 5673 > /etc/rabbitmq/rabbitmq.conf; sleep 0.1 && rabbitmq-server'", 5673),
        ("/etc/confluent/docker/run", 9092),
        ("/opt/bitnami/scripts/kafka/entrypoint.sh /run.sh", 9092),
        (
            """bash -c 'sed -i /ZOOKEEPER/d /etc/confluent/docker/configure &&
            echo "kafka-storage format -t $(kafka-storage random-uuid)" >> /etc/confluent/docker/ensure && /etc/confluent/docker/run'""",
            9092,
        ),
        ("sh -c 'bin/kafka-server-start.sh config/server.properties --override listeners=PLAINTEXT://:9094'", 9094),
    ],
)
def test_the_command_of_another_image_starts_the_broker(start: Start, command: str, port: int) -> None:
    container = start("a", command=["/millrace", *shlex.split(command)]).await_startup()
    assert container.is_open(port)
    assert not re.findall(r" /\S* is ignored", container.log())
    # Bash passes no signal on, as in the other images.
    assert " -c " in command or container.stop("TERM") == 0


@pytest.mark.parametrize(
    ("command", "advice"),
    [
        ("redpanda start --smp 1", "KAFKA_ADVERTISED_LISTENERS"),
        ("bash -c 'apt-get update && rabbitmq-server'", "remove it from the command"),
        ("bash -c 'rabbitmq-plugins disable rabbitmq_management && rabbitmq-server'", "RABBITMQ_ENABLED_PLUGINS"),
        ("kafka-storage format --add-scram x", "KAFKA_CLIENT_USERS"),
        ("kafka-server-start /tmp/own", "mount it"),
    ],
)
def test_a_command_that_cannot_work_gets_one_sentence(start: Start, command: str, advice: str) -> None:
    code, log = finished(start("a", command=["/millrace", *shlex.split(command)]))
    assert code != 0 and advice in log and log.count("\n") == 1, log


def test_the_file_of_kafkas_start_script_is_obeyed_or_refused(start: Start, tmp_path: Path) -> None:
    file = tmp_path / "server.properties"
    file.write_text("listeners=PLAINTEXT://:9094\nnum.partitions=2")
    variables, mounts = {"KAFKA_LISTENERS": "PLAINTEXT://:9092"}, {"/etc/kafka/server.properties": file}
    command = "/millrace kafka-server-start ../../../etc/kafka/server.properties --override num.partitions=3"
    container = start("a", variables, mounts, command).await_startup()
    assert container.is_open(9094) and not container.is_open(9092)
    assert "server.properties is ignored" not in container.log()
    topics = "kafka-topics --bootstrap-server :9094 --topic orders"
    assert "PartitionCount: 3" in container.execute("/bin/sh", "-c", f"{topics} --create && {topics} --describe").stdout

    script = "echo authorizer.class.name=com.example.Authorizer > /tmp/own; kafka-server-start /tmp/own"
    code, log = finished(start("b", command=["/bin/sh", "-c", script]))
    assert code == 1 and "authorizer.class.name" in log


def test_each_health_check_answers_as_its_original_does(start: Start) -> None:
    container = start("kafka", {"RABBITMQ_DEFAULT_USER": "guest"} | SERVICES["kafka"]["environment"]).await_startup()
    checks = {
        "nc -z kafka 9092": 0,
        "nc -vz -w 2 localhost 9093 || exit -1": 0,
        "nc -z localhost 1234": 1,
        "nc -z localhost 1234 || exit 7": 7,
        "timeout 5 bash -c '</dev/tcp/localhost/9092'": 0,
        "curl -fsS localhost:15672 >/dev/null": 0,
        "curl -f -u guest:guest http://localhost:15672/api/overview | grep -q rabbitmq_version": 0,
        "curl -f http://guest:wrong@localhost:15672/api/overview": 22,
        "wget -q --spider http://localhost:15672": 0,
        "/opt/bitnami/scripts/rabbitmq/healthcheck.sh": 0,
        "./opt/kafka/bin/kafka-broker-api-versions.sh --bootstrap-server localhost:9092 | grep -q 'id: 1'": 0,
        "kafka-topics --bootstrap-server :9092 --create --topic orders && kafka-topics --bootstrap-server :9092 --describe --topic orders": 0,
        "kafka-cluster cluster-id --bootstrap-server kafka:29092 | grep -q '^Cluster ID: .'": 0,
        "kafka-metadata-quorum.sh --bootstrap-server kafka:29092 describe --status": 0,
        "cub kafka-ready -b kafka:29092 1 20": 0,
        "cub kafka-ready -b kafka:29092 2 1": 1,
        "rabbitmqctl wait /var/lib/rabbitmq/pid --timeout 60": 0,
        "rabbitmq-diagnostics -q ping | grep -q 'Ping succeeded'": 0,
        "rabbitmq-diagnostics check_port_listener 5672": 0,
        "rabbitmq-diagnostics check_port_listener 1234": 1,
    }
    assert {line: container.execute("/bin/sh", "-c", line).returncode for line in checks} == checks
    status = json.loads(container.execute("rabbitmqctl", "cluster_status", "--formatter", "json").stdout)
    assert len(status["running_nodes"]) == 1


def test_local_mode_serves_published_ports_and_warns_of_what_is_open(start: Start) -> None:
    container = start("a", command="/millrace local --brokers 1 --bind 0.0.0.0 --advertise 127.0.0.1").await_startup("Stop with Ctrl-C.")
    assert through_kafka(container.publish(9092, 9092), "plain") == [b"hello"]
    assert through_amqp(amqp(container.publish(5672)), "plain") == b"after 0"
    page = overview(container.publish(15672), "guest", "guest")
    assert "Brokers by zone" in page and "has the default password" in page
    assert not container.is_open(9644) and not container.is_open(7644)
    assert "ask for no login" in container.log() and "has the default password" in container.log()


@pytest.mark.parametrize("protocol", ["AMQP", "Kafka"])
def test_a_client_that_connects_at_once_gets_its_first_message_acknowledged(start: Start, protocol: str) -> None:
    """Prints the time from the start of the container."""
    container = start("a")
    until("the port", lambda: container.is_open(5672 if protocol == "AMQP" else 9092))
    if protocol == "AMQP":
        assert through_amqp(amqp(container.publish(5672)), "first") == b"after 0"
    else:
        errors: list[object] = []
        producer = Producer({"bootstrap.servers": f"127.0.0.1:{container.publish(9092, 9092)}", "broker.address.family": "v4"})
        producer.produce("first", b"hello", on_delivery=lambda error, _: errors.append(error))
        assert producer.flush(60) == 0 and errors == [None]
    print(f"first message by {protocol} after {time.monotonic() - container.started:.2f} s")


def test_a_folder_of_root_gets_the_remedy(start: Start, tmp_path: Path) -> None:
    (tmp_path / "data").mkdir(0o755)
    container = start("a", {}, {"/var/lib/rabbitmq": tmp_path / "data"})
    assert container.process.wait(PATIENCE_SECONDS) == 1 and "chown 10001" in container.log()


def test_a_deleted_default_user_stays_deleted(start: Start, tmp_path: Path) -> None:
    mounts = {"/var/lib/millrace": volume(tmp_path / "volume")}
    container = start("a", {}, mounts).await_startup()
    assert container.execute("rabbitmqctl", "delete_user", "guest").returncode == 0
    container.stop()
    with pytest.raises(pika.exceptions.ProbableAuthenticationError):
        amqp(start("a", {}, mounts).await_startup().publish(5672))


def test_mounted_configuration_and_definitions_are_obeyed(start: Start, tmp_path: Path) -> None:
    folder = volume(tmp_path / "etc")
    lines = ["load_definitions = /etc/rabbitmq/definitions.json", "heartbeat = 30", "consumer_timeout = 300", "default_queue_type = quorum", "log.console = true"]
    (folder / "rabbitmq.conf").write_text("\n".join(lines))
    missing = start("a", {}, {"/etc/rabbitmq": folder})
    assert missing.process.wait(PATIENCE_SECONDS) == 1 and "cannot load the definitions /etc/rabbitmq/definitions.json" in missing.log()
    missing.stop()

    permission = {"user": "app", "vhost": "/"} | dict.fromkeys(["configure", "write", "read"], ".*")
    (folder / "definitions.json").write_text(json.dumps({"users": [{"name": "app", "password": "pw", "tags": "management"}], "permissions": [permission]}))
    container = start("a", {}, {"/etc/rabbitmq": folder}).await_startup()
    port = container.publish(5672)
    with amqp(port, "app:pw") as connection:
        assert connection._impl.params.heartbeat == 30
        channel = connection.channel()
        channel.queue_declare("slow", durable=True)
        channel.queue_declare("slow", durable=True, arguments={"x-queue-type": "quorum"})
        channel.basic_publish("", "slow", b"never acknowledged")
        # The broker cancels the consumer at its timeout, which ends the deliveries. Inactivity would add a tuple of None.
        deliveries = channel.consume("slow", inactivity_timeout=60)
        assert (next(deliveries)[2], next(deliveries, "cancelled")) == (b"never acknowledged", "cancelled")
    with pytest.raises(pika.exceptions.ProbableAuthenticationError):
        amqp(port)
    vhost = run("curl", "--noproxy", "*", "--silent", f"app:pw@127.0.0.1:{container.publish(15672)}/api/vhosts")
    assert json.loads(vhost)[0]["default_queue_type"] == "quorum"
    assert "log.console is ignored" in container.log()


def test_a_mounted_server_properties_protects_kafka(start: Start, tmp_path: Path) -> None:
    file = tmp_path / "server.properties"
    file.write_text("listeners=SASL_PLAINTEXT://:9092")
    variables = {"KAFKA_CLIENT_USERS": "app", "KAFKA_CLIENT_PASSWORDS": "pw"}
    container = start("a", variables, {"/opt/kafka/config/server.properties": file}).await_startup()
    address: dict[str, Any] = {"bootstrap.servers": f"{container.address}:9092"}
    with pytest.raises(KafkaException):
        Producer(address).list_topics(timeout=2)
    login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": "app", "sasl.password": "pw"}
    assert Producer(address | login).list_topics(timeout=60).brokers


def test_only_the_mounts_that_nothing_uses_are_named(start: Start, tmp_path: Path) -> None:
    scripts, properties = volume(tmp_path / "scripts"), tmp_path / "server.properties"
    (scripts / "topics.sh").write_text("true")
    properties.write_text("num.partitions=2")
    mounts = {"/docker-entrypoint-initdb.d": scripts, "/opt/kafka/config/server.properties": properties}
    mounts |= {path: volume(tmp_path / name) for path, name in (("/var/lib/kafka/data", "data"), ("/var/log/kafka", "logs"))}
    log = start("a", {}, mounts).await_startup().log()
    assert re.findall(r" (/\S*) is ignored", log) == ["/docker-entrypoint-initdb.d/topics.sh", "/var/log/kafka"]


def test_bitnamis_users_log_in_and_nothing_else_is_open(start: Start) -> None:
    variables = {
        "KAFKA_CFG_NODE_ID": 0,
        "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS": "0@kafka:9093",
        "KAFKA_CFG_LISTENERS": "SASL_PLAINTEXT://:9092,CONTROLLER://:9093",
        "KAFKA_CFG_ADVERTISED_LISTENERS": "SASL_PLAINTEXT://localhost:9092",
        "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP": "CONTROLLER:SASL_PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
        "KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL": "PLAIN",
        "KAFKA_CFG_INTER_BROKER_LISTENER_NAME": "SASL_PLAINTEXT",
        "KAFKA_CLIENT_USERS": "app",
        "KAFKA_CLIENT_PASSWORDS": "pw",
    }
    container = start("kafka", variables).await_startup()
    port, login = container.publish(9092, 9092), {"security_protocol": "SASL_PLAINTEXT", "sasl_username": "app", "sasl_password": "pw"}
    assert through_kafka(port, "secured", sasl_mechanism="SCRAM-SHA-512", **login) == [b"hello"]
    with pytest.raises(KafkaException):
        Producer({"bootstrap.servers": f"127.0.0.1:{port}"}).list_topics(timeout=2)
    assert not any(container.is_open(port) for port in (5672, 15672, 8081, 9093, 9644))


@pytest.mark.parametrize(
    ("variables", "message"),
    [
        ({"KAFKA_SSL_KEYSTORE_FILENAME": "kafka.jks"}, "ssl.keystore.location cannot be obeyed"),
        ({"KAFKA_AUTHORIZER_CLASS_NAME": "com.example.Authorizer"}, "authorizer.class.name"),
        ({"RABBITMQ_DEFAULT_PASSWORD": "s3cret"}, "RABBITMQ_DEFAULT_PASSWORD cannot be obeyed"),
    ],
)
def test_a_protection_that_is_not_provided_stops_the_start(start: Start, variables: dict[str, str], message: str) -> None:
    container = start("a", variables)
    assert container.process.wait(PATIENCE_SECONDS) == 1
    assert message in container.log() and "s3cret" not in container.log()


def test_the_recipe_for_testcontainers_advertises_a_port_that_is_known_only_after_the_start(start: Start) -> None:
    words = json.loads("[{}]".format(re.findall(r"execInContainer\((.*?) \+ address\)", MANUAL, re.DOTALL)[0]))
    container = start("a").await_startup()
    port = container.publish(9092)
    done = container.execute(*words[:-1], f"{words[-1]}localhost:{port}")
    assert done.returncode == 0, done.stderr
    assert through_kafka(port, "mapped") == [b"hello"]


def test_three_containers_are_one_cluster_and_outlive_one(start: Start) -> None:
    containers = [start(host, SERVICES[host]["environment"]) for host in "abc"]
    ports = [container.await_startup().publish(9092, int(SERVICES[host]["ports"][0].split(":")[0])) for host, container in zip("abc", containers, strict=True)]
    assert through_kafka(ports[0], "replicated") == [b"hello"]
    assert through_amqp(amqp(containers[2].publish(5672)), "shared") == b"after 0"
    containers[0].stop()
    assert through_kafka(ports[1], "replicated", 2) == [b"hello"] * 2
    assert through_amqp(amqp(containers[1].publish(5672)), "shared") == b"after 0"
