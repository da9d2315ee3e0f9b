# Runs the S3 server of store.py until the scenario ends, and gives a namespace its Secrets. Sourced in place of declared.sh.
# shellcheck shell=bash
# shellcheck source=e2e/scenarios/declared.sh
. "$(dirname "${BASH_SOURCE[0]}")/declared.sh"
[ -n "${E2E_CTL:-}" ] || { say "left out: the store needs the bridge of the test cluster"; exit 0; }
work=$(mktemp -d)
bridge=$(ip -j -4 address show br0 | jq -r '.[0].addr_info[0].local')
coproc STORE { python3 -B "$here/store.py" "$bridge" "$work"; }
# shellcheck disable=SC2034 # The trap closes store_input.
store_pid=$STORE_PID store_input=${STORE[1]}
stop_store() { exec {store_input}>&-; wait "$store_pid"; rm -rf "$work"; }
trap stop_store EXIT
# shellcheck disable=SC2034 # The second endpoint takes no write until a line is written to store_input.
read -r -t 180 first_endpoint second_endpoint <&"${STORE[0]}" || fail "the store did not start"

store() { # PATH [ENDPOINT]
  jq -nc --arg url "s3://backups/$1" --arg endpoint "${2:-$first_endpoint}" '{$url, $endpoint, secretName: "s3", caSecretName: "s3-ca"}'
}
store_secrets() {
  k create secret generic s3 --from-env-file="$work/keys" >/dev/null
  k create secret generic s3-ca --from-file="$work/ca.crt" >/dev/null
}
has_no_volumes() { kubectl get pv -o json | jq -e "all(.items[]; .spec.claimRef.namespace != \"$namespace\")" >/dev/null; }
