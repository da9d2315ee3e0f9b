"""The routes of the admin API, read from its routers, their handlers and `Role::needed`."""

import re
import sys
from collections.abc import Iterator
from typing import NamedTuple

from checkout import find, rust_sources, strings

FRONT = "broker/front/admin/src"
TYPES = "broker/api/src/admin"
METHODS = ["GET", "POST", "PUT", "PATCH", "DELETE"]
HANDLER = re.compile(rf"\b({'|'.join(METHODS).lower()})\(([\w:]+)\)")
ROLE_ARM = re.compile(r"(.*?)=>[\s{]*\(Self::(\w+), Self::(\w+)\)", re.DOTALL)


class Route(NamedTuple):
    method: str
    path: str
    # The variant of `Role`.
    role: str
    query: list[str]
    # Rust types. Empty if the body is absent or no JSON.
    request: str
    response: str


def routes() -> list[Route]:
    """By path, then by method. The router of a starting broker repeats a route of the whole API."""
    found = {(route.path, METHODS.index(route.method)): route for file in rust_sources() if file.startswith(FRONT) for route in routes_in(file)}
    return [found[key] for key in sorted(found, key=lambda key: (key[0].split("/"), key[1]))]


def routes_in(file: str) -> Iterator[Route]:
    for arguments in enclosed(rust_sources()[file], r"\.route\("):
        paths, handlers = strings(arguments), HANDLER.findall(arguments)
        # A call that names no handler in the usual way would otherwise drop a route unnoticed.
        others = set(re.findall(r"(\w+)\(", HANDLER.sub("", arguments))) - {"layer", "max"}
        if len(paths) == 1 and handlers and not others:
            yield from (route(method.upper(), paths[0], *handler(file, name)) for method, name in handlers)
        elif arguments.lstrip().startswith('"') or handlers:
            sys.exit(f"{file}: cannot read the route ({arguments}): adapt e2e/reference/routes.py")


def enclosed(code: str, opening: str, brackets: str = "()") -> Iterator[str]:
    """The text between each match of `opening`, which ends with a bracket, and the bracket that closes it."""
    for match in re.finditer(opening, code):
        end, depth = match.end(), 1
        while depth:
            depth += (code[end] == brackets[0]) - (code[end] == brackets[1])
            end += 1
        yield code[match.end():end - 1]


def handler(router: str, name: str) -> tuple[str, str]:
    """The file and the signature of a handler, as the file `router` names it."""
    *modules, function = name.split("::")
    for file in ("/".join([start, *modules]) + ".rs" for start in (router.removesuffix(".rs"), FRONT)):
        if signature := re.search(rf"async fn {function}\((.*?->.*?) \{{\n", rust_sources().get(file, ""), re.DOTALL):
            return file, signature[1]
    sys.exit(f"{router}: cannot find the handler {name}: adapt e2e/reference/routes.py")


def route(method: str, path: str, file: str, signature: str) -> Route:
    def inside(wrapper: str) -> str:
        return next(enclosed(signature, rf"\b{wrapper}<", "<>"), "").replace("admin::", "")

    params = inside("(?:Only)?Params")
    query = find(rf"struct {params} \{{(.*?)\n}}", f"^{file}|^{TYPES}")[0] if params else ""
    names = re.findall(r"^\s*(?:pub )?(\w+):", query, re.MULTILINE)
    return Route(method, path, role(method, path), names, inside("Body"), inside("Json"))


def role(method: str, path: str) -> str:
    """Evaluates the `match` of `Role::needed`."""
    arms = find(r"match segments\[\.\.] \{(.*?)\n        };", f"{FRONT}/role.rs")[0]
    if len(ROLE_ARM.findall(arms)) != arms.count("=>") or " if " in arms:
        sys.exit("cannot read the arms of Role::needed: adapt e2e/reference/routes.py")
    for patterns, to_read, to_change in ROLE_ARM.findall(arms):
        slices = re.findall(r"\[(.*?)]", patterns, re.DOTALL) or [".."]
        if any(re.fullmatch(slice_pattern(items), path) for items in slices):
            return str(to_read if method == "GET" else to_change)
    sys.exit(f"Role::needed has no arm for {path}")


def slice_pattern(items: str) -> str:
    """A regular expression for the paths that a Rust slice pattern matches."""
    wildcards = {"..": "(/.*)?", "_": "/[^/]+", "": ""}
    return "".join(wildcards.get(item.strip(), f"/({'|'.join(map(re.escape, strings(item)))})") for item in items.split(","))


def file_of_type(name: str) -> str | None:
    """`None` for a type of the standard library."""
    definition = re.compile(rf"pub (struct|enum) {name}\b")
    return next((file for file, code in rust_sources().items() if file.startswith(TYPES) and definition.search(code)), None)


def error_codes() -> dict[str, str]:
    """The HTTP status of each error code that a broker sends."""
    arms = re.findall(r"(Self::.*) => (\d+)", find(r"fn status\(self\)(.*?)\n    }", f"{TYPES}/error.rs")[0])
    return {re.sub(r"(?<=.)([A-Z])", r"_\1", name).lower(): status
            for names, status in arms for name in re.findall(r"Self::(\w+)", names) if name != "Unknown"}
