"""Names the faults of disasters.py, changes.py, backup.py and store_faults.py, and says which faults may overlap.

The second fault of a pair destroys no data, and strikes another broker than the first. So a majority of every partition and
Raft group survives, although it may not serve until both faults have ended."""

DISASTERS = ("lost_disk", "old_disk", "flip_any_file", "backlog_fills_disks", "kill_all_one_late", "majority_away")
CHANGES = ("remove_broker", "rebalance", "delete_topic", "delete_queue")
OF_OBJECTS = ("remove_objects", "damage_objects", "other_store")
OF_THE_STORE = ("store_away", *OF_OBJECTS)
SECOND_FAULTS = ("kill_leader", "kill_controller", "pause_leader", "pause_controller", "isolate_leader", "isolate_controller",
                 "deaf_leader", "mute_leader", "cut_off_leader", "lossy")
# These faults have conditions that a second fault would break.
ALONE = ("slow_syncs", "slow_dns", "step_clock", "majority_away")
# Health reports do not cover slow disks.
UNREPORTED = ("slow_syncs",)


def possible(faults: list[str], brokers: int, has_store: bool) -> list[str]:
    """Three brokers refuse a removal, because each has a replica of everything."""
    return [name for name in faults if (name != "remove_broker" or brokers > 3) and (name not in OF_THE_STORE or has_store)]


def second_faults(first: str) -> list[str]:
    """The faults that may overlap this one. The checker follows the held deliveries of only one paused broker."""
    return [] if first in ALONE else [name for name in SECOND_FAULTS if not (name.startswith("pause_") and first.startswith("pause_"))]
