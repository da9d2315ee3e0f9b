"""crashing.py STEPS COMMAND...: runs the operator, kills it when it logs a step, and starts it again.

The operator logs a step after it has taken it and before it writes the status. Each step goes to the file STEPS. A step
that is taken a second time is not fatal again, so that the operator gets past a step that only its status records.
"""

import signal
import subprocess
import sys

MARK = "step taken"


def main(steps_path: str, *command: str) -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    seen = set()
    with open(steps_path, "a", encoding="utf-8", buffering=1) as steps:
        while True:
            with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as operator:
                try:
                    for line in operator.stderr or ():
                        step = line.partition(MARK)[2]
                        if step and step not in seen:
                            operator.kill()
                            seen.add(step)
                            steps.write(step)
                            break
                        sys.stderr.write(line)
                    else:
                        sys.exit("the operator ended by itself")
                finally:
                    operator.kill()


if __name__ == "__main__":
    main(*sys.argv[1:])
