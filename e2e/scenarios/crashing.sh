# Replaces the installed operator by one that is killed after each of its steps (crashing.py). It runs on this machine, with
# the installed operator's rights. Sourced after load.sh.
# shellcheck shell=bash disable=SC2154
crashing=
start_crashing() {
  [ -n "${E2E_CTL:-}" ] || { say "this machine may not reach the pods, so the operator is not killed"; return; }
  crashes=$(mktemp -d)
  trap stop_crashing EXIT
  kubectl -n millrace scale deployment/millrace --replicas=0 >/dev/null
  kubectl -n millrace wait --for=delete pod -l app.kubernetes.io/component=operator --timeout=60s >/dev/null
  kubectl config view --raw --minify -o json |
    jq --arg token "$(kubectl -n millrace create token millrace --duration 2h)" '.users[0].user = {$token}' >"$crashes/kubeconfig"
  KUBECONFIG=$crashes/kubeconfig python3 "$here/crashing.py" "$crashes/steps" "$MILLRACE_BINARY" operator \
    --listen 127.0.0.1:0 --broker-image e2e.local/millrace:dev &
  crashing=$!
}
stop_crashing() {
  [ -n "$crashing" ] || return 0
  kill "$crashing"; wait "$crashing" || true
  crashing=
  say "the operator was killed after each of these steps:"; cat "$crashes/steps" >&2
  rm -rf "$crashes"
  kubectl -n millrace scale deployment/millrace --replicas=1 >/dev/null
  kubectl -n millrace rollout status deployment/millrace --timeout=120s >/dev/null
}
killed_after() { # STEP...
  local step
  [ -n "$crashing" ] || return 0
  for step in "$@"; do grep -q "step=\"$step\"" "$crashes/steps" || fail "the operator never took the step $step"; done
}
