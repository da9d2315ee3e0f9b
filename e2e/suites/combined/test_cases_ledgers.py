"""The receipts of a ledger on a full disk."""

import itertools
import json
import os
import subprocess
from pathlib import Path
from unittest import mock

from cases import Case
from lib.clients import event
from lib.wait import until

# A snapshot writes a table of about 4 KB, and a compaction merges four of them.
TABLE_BYTES_MAX = 10_000
# Preloaded into the broker. While the file FULL exists, a ledger's table gets ENOSPC at TABLE_BYTES_MAX. A really full
# volume would stop the log before a compaction begins.
SHIM = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

ssize_t write(int file, const void *data, size_t size) {
    static __typeof__(write) *next;
    char link[32], path[4096] = "";
    if (!next) next = dlsym(RTLD_NEXT, "write");
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    if (readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/ledgers/") && strstr(path, "/tables/") && access(FULL, F_OK) == 0) {
        off_t room = TABLE_BYTES_MAX - lseek(file, 0, SEEK_CUR);
        if (room <= 0) {
            errno = ENOSPC;
            return -1;
        }
        if (size > (size_t)room) size = room;
    }
    return next(file, data, size);
}
"""


class FullDisk(Case):
    def test_a_failed_compaction_of_receipts_keeps_no_file(self):
        full, library = Path(self.write("full", "")), self.folder / "shim.so"
        macros = f'-DFULL="{full}"', f"-DTABLE_BYTES_MAX={TABLE_BYTES_MAX}"
        subprocess.run(["cc", "-Wall", "-shared", "-fPIC", *macros, "-o", library, self.write("shim.c", SHIM), "-ldl"], check=True)
        with mock.patch.dict(os.environ, LD_PRELOAD=str(library)):
            broker = self.start({"millrace.raft.snapshot.log.bytes": 16384})
        broker.admin("PUT", "contracts/orders", {"consumers": [{"name": "billing", "accepts": [1]}]})
        numbers = itertools.count()

        def record_until(what, holds):
            def record():
                for number in itertools.islice(numbers, 10):
                    broker.http("REGISTRY", "POST", "/ledger/v1/billing@1/claim", {"event": json.loads(event(number)), "token": "t"})
                    broker.http("REGISTRY", "POST", "/ledger/v1/billing@1/confirm", {"source": "shop", "id": str(number), "token": "t"})
                return holds()

            until(what, record)

        def failures():
            return sum("receipts are not compacted" in line and "No space left" in line for line in broker.log.read_text().splitlines())

        def tables(size):
            """`size` is a test of find, which passes over a file that is removed meanwhile."""
            command = ["find", broker.data, "-ignore_readdir_race", "-path", "*/ledgers/*/tables/*", "-size", f"{size}c", "-printf", "%f\n"]
            return set(subprocess.run(command, capture_output=True, text=True, check=True).stdout.split())

        record_until("three failed compactions", lambda: failures() >= 3)
        # One of these may belong to a compaction that is under way. It has ended once a further failure is logged.
        unfinished, failed = tables(TABLE_BYTES_MAX), failures()
        record_until("a further failed compaction", lambda: failures() > failed)
        self.assertEqual(sorted(unfinished & tables(TABLE_BYTES_MAX)), [], "the tables of failed compactions are kept")

        full.unlink()
        record_until("a compaction", lambda: tables(f"+{TABLE_BYTES_MAX}"))
        broker.restart(is_killed=False)
        for number in range(next(numbers)):
            broker.http("REGISTRY", "GET", f"/ledger/v1/billing@1/receipt?source=shop&id={number}")
