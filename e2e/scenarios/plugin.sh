# `kubectl millrace` as kubectl finds it, and assertions on its output. Sourced by the plugin's scenarios in place of load.sh.
# shellcheck shell=bash
# shellcheck source=e2e/scenarios/load.sh
. "$(dirname "${BASH_SOURCE[0]}")/load.sh"
work=$(mktemp -d)
background=
trap 'stop_background; rm -rf "$work"' EXIT
ln -s "$(realpath "$MILLRACE_BINARY")" "$work/kubectl-millrace"
ln -s kubectl-millrace "$work/kubectl_complete-millrace"
PATH=$work:$PATH
cd "$work" || exit

m() { kubectl millrace -n "$namespace" "$@"; }
prints() { # REGEX COMMAND...
  local said; said=$("${@:2}" 2>&1) || fail "${*:2} failed: $said"
  grep -qE -- "$1" <<<"$said" || fail "expected '$1' from ${*:2}, got: $said"
}
refused() { # REGEX COMMAND...
  local said; ! said=$("${@:2}" 2>&1 </dev/null) || fail "${*:2} was not refused: $said"
  grep -qE -- "$1" <<<"$said" || fail "expected '$1' from ${*:2}, got: $said"
}
holds() { # FILTER VERB...: the verb's JSON passes jq's filter
  local said; said=$(m "${@:2}" -o json)
  [ "$(jq "$1" <<<"$said" | sort -u)" = true ] || fail "expected $1 from ${*:2}, got: $said"
}
start_background() { # VERB...: writes to the files out and err
  stop_background
  : >out; : >err
  kubectl millrace -n "$namespace" "$@" >out 2>err &
  background=$!
}
stop_background() { [ -z "$background" ] || { kill "$background"; wait "$background"; } || true; background=; }
has_written() { kill -0 "$background" || fail "the verb has ended: $(cat err)"; grep -qE -- "$1" out err; }
written() { until_true 60 "the output '$1'" has_written "$1"; }
page() { curl --noproxy '*' --silent --show-error --fail --location "$@"; }
resource() { # KIND NAME FIELDS
  printf -- '---\napiVersion: millrace.dev/v1alpha1\nkind: %s\nmetadata: {name: %s}\nspec: {clusterRef: {name: flights}, %s}\n' "$@"
}
