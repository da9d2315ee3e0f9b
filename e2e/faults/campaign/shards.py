"""The shards of quorum queues, by the admin API: their members are changed, and compared."""

from lib.cluster.isolated import Brokers, Failure, wait_for

JOIN, LEAVE = "PUT", "DELETE"


class Shards:
    """Those that carry a queue."""

    def __init__(self, brokers: Brokers, heal_s: float):
        self.brokers, self.heal_s = brokers, heal_s
        self.ids: list[int] = []
        wait_for("some shard carries a queue", heal_s,
                 lambda: self.ids.extend(s["id"] for s in brokers.asked("shards") or [] if s["queues"]) or self.ids)
        self.compared = 0

    def members(self) -> dict[int, list[int]]:
        found: list[dict] = []
        wait_for("the shards are listed", self.heal_s, lambda: found.extend(self.brokers.asked("shards") or []) or found)
        return {s["id"]: sorted(s["members"]) for s in found if s["id"] in self.ids}

    def begin(self, change: str, broker: int, shards) -> None:
        for shard in shards:
            wait_for(f"shard {shard} takes {change} of member {broker}", self.heal_s,
                     lambda: self.brokers.asked(f"shards/{shard}/members/{broker}", change) is not None)

    def await_members(self, members: dict[int, list[int]]) -> None:
        def settled() -> list[int]:
            return [s["id"] for s in self.brokers.asked("shards") or []
                    if sorted(s["members"]) == members.get(s["id"]) and s["joining"] is None and s["leaving"] is None]

        wait_for(f"the members of the shards are {members}", self.heal_s, lambda: set(members) <= set(settled()))

    def compare(self) -> None:
        for shard in self.ids:
            wait_for(f"every member of shard {shard} tells its digest", self.heal_s, lambda: self.are_equal(shard))
            self.compared += 1

    def are_equal(self, shard: int) -> bool:
        """False as long as some member does not say."""
        told = self.brokers.asked(f"shards/{shard}/digests", "POST") or {"members": []}
        digests = [member["digest"] for member in told["members"] if member["digest"]]
        if len(set(digests)) > 1:
            raise Failure(f"members of a shard differ at one index: {told}")
        return len(digests) == len(told["members"]) >= min(self.brokers.count, 3)
