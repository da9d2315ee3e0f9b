"""Two clients of the console: a tab of Chromium, and plain HTTP for requests that no browser would send."""

import html
import http.client
import re
import ssl
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from lib.terminal import Terminal
from lib.wait import DEADLINE_S

ROOT = Path(__file__).resolve().parents[2]
SOURCE = (ROOT / "broker/front/console/src/page.rs").read_text()
PAGES = set(re.findall(r'\bpage\(\s*"([a-z-]*)"', SOURCE))
ROUTES = PAGES | set(re.findall(r'\bother\(\s*"([a-z-]*)"', SOURCE))


def origin(cluster: Terminal, broker: int = 0) -> str:
    return f"{cluster.admin.split(':')[0]}://localhost:{15672 + cluster.offset + broker}"


class Tab:
    """`faults` collects script errors, violations of the content security policy, and requests to other origins."""

    def __init__(self, browser: Any, base: str) -> None:
        self.base = base
        self.faults: list[str] = []
        self.page = browser.new_page(viewport={"width": 1360, "height": 860}, ignore_https_errors=True)
        self.page.set_default_timeout(DEADLINE_S * 1000)
        self.page.on("pageerror", lambda error: self.faults.append(f"{self.page.url}: {error}"))
        self.page.on("console", self.check_message)
        self.page.on("request", self.check_request)

    def check_message(self, message: Any) -> None:
        is_status_of_page = message.text.startswith("Failed to load resource") and "/assets/" not in message.location["url"]
        if message.type == "error" and not is_status_of_page:
            self.faults.append(f"{self.page.url}: {message.text}")

    def check_request(self, request: Any) -> None:
        if not request.url.startswith(self.base):
            self.faults.append(f"request to {request.url}")

    def go(self, path: str, **query: object) -> Any:
        return self.page.goto(self.base + path + (f"?{urlencode(query)}" if query else ""))

    def click(self, name: str) -> None:
        """Follows the first link or button of the content with that name."""
        main = self.page.locator("main")
        with self.page.expect_navigation():
            main.get_by_role("link", name=name, exact=True).or_(main.get_by_role("button", name=name, exact=True)).first.click()

    def submit(self, button: str, /, **fields: str | bool) -> None:
        for name, value in fields.items():
            field = self.page.locator(f"#field-{name}")
            if isinstance(value, bool):
                field.set_checked(value)
            elif field.locator("option").count():
                field.select_option(value)
            else:
                field.fill(value)
        with self.page.expect_navigation():
            self.page.locator("main form").get_by_role("button", name=button, exact=True).click()

    def text(self, selector: str = "main") -> str:
        return "\n".join(self.page.locator(selector).all_inner_texts())

    def error(self, field: str) -> str:
        return self.text(f"#about-{field} .error")

    def tile(self, label: str) -> Any:
        return self.page.locator(".tile").filter(has=self.page.get_by_text(label, exact=True)).locator("strong")

    def rows(self) -> list[str]:
        return [" ".join(row.split()) for row in self.page.locator(".scroll tbody tr").all_inner_texts()]


@dataclass
class Answer:
    status: int
    headers: http.client.HTTPMessage
    text: str
    html: str


class Session:
    def __init__(self, cluster: Terminal, broker: int = 0) -> None:
        self.origin, self.cookie, self.token = origin(cluster, broker), "", ""
        self.tls = ssl.create_default_context(cafile=cluster.data / "users/admin/ca.crt") if self.origin.startswith("https") else None

    def request(self, path: str, form: dict[str, str] | None = None, **changed: str) -> Answer:
        """An empty value leaves a header out."""
        host = self.origin.split("/")[2]
        connection = http.client.HTTPSConnection(host, context=self.tls) if self.tls else http.client.HTTPConnection(host)
        connection.timeout = DEADLINE_S
        headers = {name: value for name, value in ({"Cookie": self.cookie, "Origin": self.origin} | changed).items() if value}
        body = None if form is None else urlencode({"token": self.token} | form)
        connection.request("GET" if form is None else "POST", path if path.startswith("/") else f"/console/{path}", body, headers)
        response = connection.getresponse()
        content = response.read().decode()
        answer = Answer(response.status, response.headers, html.unescape(content), content)
        connection.close()
        return answer

    def log_in(self, user: str = "guest", password: str = "guest") -> "Session":
        answer = self.request("login", {"user": user, "password": password})
        assert answer.status == 303, answer.text
        self.cookie = answer.headers["Set-Cookie"].split(";")[0]
        self.token = re.findall(r'name="token" value="(.+?)"', self.request("topic-new").text)[0]
        return self
