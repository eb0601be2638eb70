#!/bin/sh
# The main job on a real swarm: a server with its applications is backed up, all of its hosts are
# destroyed, and one apply brings it back on new ones. Nothing is left behind.
# Needs root: it makes containers and a bridge.
set -eu

bin=$(readlink -f "$1")
name=demo
dir=/var/lib/requeen-lab/$name

say() { printf '\n\033[1m$ %s\033[0m\n' "$*"; }
run() { say "requeen $*"; "$bin" "$@"; }
note() { printf '\n\033[36m# %s\033[0m\n' "$*"; }
address() { "$bin" lab status -name "$name" | awk -v node="$1" '$1 == node { print $3 }'; }
# sites prints the pages behind a host's proxy. A site that has just started may need a moment to answer.
sites() {
	say "curl http://$1/panel/ http://$1/wiki/"
	for _ in $(seq 60); do
		answer=$(curl -s --noproxy '*' --max-time 20 "http://$1/panel/" "http://$1/wiki/") || true
		case $answer in "the panel"*": 1000"*": 1"*": 3") echo "$answer"; return ;; esac
		sleep 1
	done
	echo "The sites do not answer with all of their data: $answer" >&2
	exit 1
}

[ "$(id -u)" = 0 ] || { echo "make demo needs root: the lab makes containers, network namespaces and a bridge." >&2; exit 1; }
work=/nonexistent
trap 'rm -rf "$work"; "$bin" lab down -name "$name" >/dev/null 2>&1 || echo "the lab is not wholly gone: requeen lab down -name $name" >&2' EXIT
trap 'exit 130' INT TERM
"$bin" lab down -name "$name" >/dev/null # of a demo that was killed
work=$(mktemp -d)
export RQ_SSH_CONFIG="$dir/ssh/config" XDG_STATE_HOME="$work/state"
cd "$work"

note "A server as Dokploy lays it out: a panel, a proxy, and a Compose project with PostgreSQL. No registry has their images."
run lab up -install -name "$name" -managers 1 -workers 1
run lab panel -name "$name"
sites "$(address m1)"

note "Back it up."
repository=file://$dir/repository identity=$dir/identity.txt
run init -name server -from "ssh://root@$(address m1)" -repository "$repository" -identity "$identity"
run apply -auto-approve

note "Would the wiki come back? A drill starts it from the backup, in a sandbox beside the real one."
run backup drill -only=application.wiki

note "All hosts are destroyed, and the configuration is lost. The repository and the identity are left."
run lab break -name "$name" m1 -how destroy
run lab break -name "$name" w1 -how destroy
rm -r cluster.rq.hcl "$XDG_STATE_HOME"

note "Two empty hosts, with other addresses and hostnames."
run lab add -name "$name" -role manager
run lab add -name "$name" -role worker

note "Two commands, and no edit. The flags answer the questions that apply would ask."
run backup get -config -out . -url "$repository" -identity "$identity" -host "m1=ssh://root@$(address m2)" -host "w1=ssh://root@$(address w2)"
run apply -auto-approve -approve=RQ121,RQ125
sites "$(address m2)"

cd /
run lab down -name "$name"
rm -rf "$work"
trap - EXIT
printf '\nThe sites answer again, on new hosts and with all of their data, and nothing of the lab is left.\n'
