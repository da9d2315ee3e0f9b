# shellcheck shell=bash
# Sourced by the suites that use lib/targets.py. It takes a first argument --mosquitto or --rabbitmq, and sets the variables of the harness.
lib=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
export TARGET=millrace PYTHONPATH=$lib/..
case ${1:-} in
  # A case that a peer is known to fail may wait for the deadline, so the peers get less time.
  --mosquitto | --rabbitmq) export TARGET=${1#--} DEADLINE_S=${DEADLINE_S:-5}; shift ;;
  *) MILLRACE=$("$lib/binary"); export MILLRACE DEADLINE_S=${DEADLINE_S:-30} ;;
esac
