"""Connects as the User whose Secret is in a folder. load.py and outside.py use it."""

import ssl
from pathlib import Path

import pika


def value(secret: Path, key: str) -> str:
    return (secret / key).read_text()


def kafka_settings(secret: Path, listener: str = "") -> dict[str, str]:
    """`listener` is the name of an external one."""
    return {
        "bootstrap.servers": value(secret, f"bootstrap-servers.{listener}".rstrip(".")),
        "security.protocol": value(secret, "security.protocol"),
        "sasl.mechanism": value(secret, "sasl.mechanism"),
        "sasl.username": value(secret, "username"),
        "sasl.password": value(secret, "password"),
        "ssl.ca.pem": value(secret, "ca.crt"),
    }


def amqp_parameters(secret: Path, listener: str = "") -> pika.URLParameters:
    parameters = pika.URLParameters(value(secret, "uri"))
    if listener:
        host, port = value(secret, f"amqp-address.{listener}").split(",")[0].rsplit(":", 1)
        parameters.host, parameters.port = host, int(port)
    context = ssl.create_default_context(cadata=value(secret, "ca.crt"))
    parameters.ssl_options = pika.SSLOptions(context, parameters.host)
    return parameters
