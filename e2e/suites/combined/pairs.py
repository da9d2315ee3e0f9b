"""Declares each pair of features on one object, and checks that each of the two has its effect, or that the pair is refused.

FEATURE=NAME runs only the pairs of one feature.
"""

import itertools
import os
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any

from lib.api import Refused

_numbers = itertools.count()


@dataclass
class Feature:
    """`settings` declare the feature so that it disturbs no probe. `probed` replaces them where the feature's own probe runs."""

    probe: Callable[[Any], None]
    settings: dict[str, Any]
    probed: dict[str, Any] = field(default_factory=dict)


def table(scene: Callable[[str, dict[str, Any]], Any], features: dict[str, Feature], refused: Iterable[tuple[str, str]]) -> list[str]:
    """Returns the pairs with a wrong result. `scene` declares an object of that name, or raises `Refused`."""
    refusals = {frozenset(pair) for pair in refused}

    def problem(names: tuple[str, str]) -> str | None:
        own, other = (features[name] for name in names)
        is_refused = frozenset(names) in refusals
        try:
            declared = scene(f"pair-{next(_numbers)}", other.settings | own.settings | own.probed)
        except Refused as refusal:
            return None if is_refused else f"{names} is refused: {refusal}"
        try:
            if is_refused:
                return f"{names} is admitted"
            own.probe(declared)
        except Exception as error:
            return f"{names[0]} beside {names[1]}: {error!r}"
        finally:
            declared.close()
        return None

    pairs = [pair for pair in itertools.permutations(features, 2) if os.environ.get("FEATURE", pair[0]) in pair]
    assert pairs, "FEATURE names no feature of this table"
    with ThreadPoolExecutor(4) as pool:
        return [found for found in pool.map(problem, pairs) if found]
