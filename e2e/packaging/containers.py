"""Runs the image under containerd, on a bridge, with published ports as Docker's proxy makes them."""

import contextlib
import itertools
import socket
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path

from commands import IMAGE, PATIENCE_SECONDS, Word, attempt, run
from lib import wait

BRIDGE = "bridge0"
SUBNET = "10.77.0"
HOSTS = ["kafka", "rabbitmq", "a", "b", "c"]
NUMBERS = itertools.count(1)


def until(what: str, condition: Callable[[], object]) -> None:
    wait.until(what, condition, PATIENCE_SECONDS)


def address_of(host: str) -> str:
    return f"{SUBNET}.{HOSTS.index(host) + 2}"


def make_bridge() -> None:
    run("ip", "link", "add", BRIDGE, "type", "bridge")
    run("ip", "address", "add", f"{SUBNET}.1/24", "dev", BRIDGE)
    run("ip", "link", "set", BRIDGE, "up")


def pipe(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


class Container:
    """`mounts` has a file or a folder of this machine for each path in the container."""

    def __init__(self, ctr: list[Word], folder: Path, host: str, variables: dict[str, str], mounts: dict[str, Path], command: list[str]) -> None:
        number = next(NUMBERS)
        self.ctr, self.name, self.address = ctr, f"{host}-{number}", address_of(host)
        self.log_file, self.link = folder / f"{self.name}.log", f"veth{number}"
        self.stack = contextlib.ExitStack()
        hosts = folder / "hosts"
        hosts.write_text("127.0.0.1 localhost\n" + "".join(f"{address_of(name)} {name}\n" for name in HOSTS))
        options = [f"--env={name}={value}" for name, value in variables.items()]
        options += [f"--mount=type=bind,src={source},dst={path},options=rbind:rw" for path, source in (mounts | {"/etc/hosts": hosts}).items()]
        options.append(f"--with-ns=network:{self.make_network()}")
        self.started = time.monotonic()
        with self.log_file.open("w") as log:
            self.process = subprocess.Popen([*ctr, "run", "--rm", *options, IMAGE, self.name, *command], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def make_network(self) -> str:
        """The namespace is complete before the container starts, as under Docker."""
        holder = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.stack.enter_context(holder)
        assert holder.stdout is not None and holder.stdout.readline()
        run("ip", "link", "add", self.link, "type", "veth", "peer", "name", "eth0", "netns", str(holder.pid))
        self.stack.callback(run, "ip", "link", "delete", self.link)
        run("ip", "link", "set", self.link, "master", BRIDGE, "up")
        # A new container takes the address of an earlier one, so it takes its hardware address too.
        hardware = f"02:00:00:00:00:{int(self.address.rpartition('.')[2]):02x}"
        commands = f"link set lo up\naddress add {self.address}/24 dev eth0\nlink set eth0 address {hardware} up\n"
        run("nsenter", "--net", f"--target={holder.pid}", "ip", "-batch", "-", input=commands)
        return f"/proc/{holder.pid}/ns/net"

    def log(self) -> str:
        return self.log_file.read_text()

    def await_startup(self, line: str = "Server startup complete") -> "Container":
        until("the start", lambda: line in self.log() or self.process.poll() is not None)
        assert self.process.poll() is None, self.log()
        return self

    def execute(self, *command: str) -> subprocess.CompletedProcess[str]:
        return attempt(*self.ctr, "tasks", "exec", f"--exec-id=exec-{next(NUMBERS)}", self.name, *command, stdin=subprocess.DEVNULL)

    def is_open(self, port: int) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((self.address, port)) == 0

    def publish(self, port: int, as_port: int = 0) -> int:
        """Returns the port on this machine's loopback."""
        listener = self.stack.enter_context(socket.create_server(("127.0.0.1", as_port)))
        self.stack.callback(listener.shutdown, socket.SHUT_RDWR)

        def serve() -> None:
            with contextlib.suppress(OSError):
                while client := listener.accept()[0]:
                    server = socket.socket()
                    server.connect_ex((self.address, port))
                    for ends in (client, server), (server, client):
                        threading.Thread(target=pipe, args=ends, daemon=True).start()

        threading.Thread(target=serve, daemon=True).start()
        return int(listener.getsockname()[1])

    def stop(self, signal: str = "KILL") -> int:
        attempt(*self.ctr, "tasks", "kill", f"--signal=SIG{signal}", self.name)
        code = self.process.wait(PATIENCE_SECONDS)
        self.stack.close()
        return code
