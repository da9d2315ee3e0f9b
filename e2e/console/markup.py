"""The forms, links and text of a page, read without a browser."""

import re
from dataclasses import dataclass, field
from html.parser import HTMLParser


@dataclass
class Form:
    is_post: bool
    # The values that a browser sends if the user changes nothing.
    values: dict[str, str] = field(default_factory=dict)
    # The text fields, each with its placeholder.
    typed: dict[str, str] = field(default_factory=dict)
    # The values of each list and check box.
    choices: dict[str, list[str]] = field(default_factory=dict)


class Markup(HTMLParser):
    """Reads only `main`. `results` is the text outside the forms."""

    def __init__(self, html: str) -> None:
        super().__init__()
        self.forms: list[Form] = []
        self.links: list[str] = []
        self.results = ""
        self.errors: dict[str, str] = dict(re.findall(r'id="about-([\w-]+)"><p class="error">(.*?)</p>', html))
        self.form: Form | None = None
        self.tag, self.name = "", ""
        self.feed(html[html.index("<main") : html.index("</main>")])

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        given = {key: value or "" for key, value in attrs}
        self.tag, self.name = tag, given.get("name", self.name)
        if tag == "a":
            self.links.append(given["href"])
        elif tag == "form":
            self.form = Form(given.get("method") == "post")
            self.forms.append(self.form)
        elif self.form:
            self.add_control(self.form, tag, given)

    def add_control(self, form: Form, tag: str, given: dict[str, str]) -> None:
        if tag == "select":
            form.choices[self.name] = []
        elif tag == "option" and self.name in form.choices:
            form.choices[self.name].append(given["value"])
            if "selected" in given or self.name not in form.values:
                form.values[self.name] = given["value"]
        elif given.get("type") == "checkbox":
            form.choices[self.name], form.values[self.name] = ["", "1"], "1" if "checked" in given else ""
        elif "name" in given:
            form.values[self.name] = given.get("value", "")
            if given.get("type") != "hidden":
                form.typed[self.name] = given.get("placeholder", "")

    def handle_endtag(self, tag: str) -> None:
        self.tag = ""
        if tag == "form":
            self.form = None

    def handle_data(self, data: str) -> None:
        if not self.form:
            self.results += data
        elif self.tag == "textarea":
            self.form.values[self.name] = data.removeprefix("\n")
