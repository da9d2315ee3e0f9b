# Sourced by every scenario: the addresses, the tool, a name and a folder of its own. Ends at the first command that fails.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
: "${KAFKA:?is set by ../run}"
name=$(basename "$0")
# A topic, or the beginning of a name, that no other scenario uses.
topic=tools-$name-$RANDOM
work=$(mktemp -d)
tool() { "$here/../../peers/bin/kafka-tool" "$1" --bootstrap-server "$KAFKA" "${@:2}"; }
ok() { echo "ok: $name: $*"; }
# await SECONDS COMMAND...: asks again until it is so.
await() {
  local end=$((SECONDS + $1)); shift
  until "$@"; do [ $SECONDS -lt $end ] || { echo "waited in vain: $*" >&2; return 1; }; done
}
# lacks PATTERN COMMAND...: it succeeds and says no such thing. (`! COMMAND` would end no scenario.)
lacks() { local said; said=$("${@:2}") && ! grep -q -- "$1" <<<"$said"; }
# says PATTERN COMMAND...: it succeeds, and a line matches the extended pattern. A failed scenario shows the last such output.
says() { "${@:2}" >"$work/said" 2>&1 && grep -qE -- "$1" "$work/said"; }
# beside NAME TOOL ARGS...: runs a tool in the background, with its output in $work/NAME. finish NAME [SIGNAL] ends it.
declare -A pids=()
beside() { "$here/../../peers/bin/kafka-tool" "$2" "${@:3}" >"$work/$1" 2>&1 & pids[$1]=$!; }
finish() { kill "-${2:-TERM}" "${pids[$1]}"; wait "${pids[$1]}" 2>/dev/null || true; unset "pids[$1]"; }
clean_up() {
  [ $? -eq 0 ] || [ ! -e "$work/said" ] || tail -n 20 "$work/said" >&2
  for running in "${!pids[@]}"; do finish "$running" KILL || true; done
  rm -rf "$work"
}
trap clean_up EXIT
