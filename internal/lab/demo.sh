#!/bin/sh
# The main job on a real swarm: an application with data is backed up, all of its hosts are
# destroyed, and one plan and one apply bring it back on new ones. Nothing is left behind.
# Needs root: it makes containers and a bridge.
set -eu

bin=$(readlink -f "$1")
name=demo
dir=/var/lib/requeen-lab/$name

say() { printf '\n\033[1m$ %s\033[0m\n' "$*"; }
run() { say "requeen $*"; "$bin" "$@"; }
note() { printf '\n\033[36m# %s\033[0m\n' "$*"; }
address() { "$bin" lab status -name "$name" | awk -v node="$1" '$1 == node { print $3 }'; }
# page prints the shop's page on a host. A service that has just started may need a moment to answer.
page() {
	for _ in $(seq 60); do
		answer=$(curl -s --noproxy '*' --max-time 20 "http://$1:8080/") || true
		case $answer in *": 20000"*": 200"*": 20") echo "$answer"; return ;; esac
		sleep 1
	done
	echo "The shop does not answer with all of its data: $answer" >&2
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

note "A swarm runs a shop: PostgreSQL, uploads, and images that no registry has."
run lab up -install -name "$name" -managers 1 -workers 1
run lab app -name "$name"
m1=$(address m1) w1=$(address w1)
say "curl http://$m1:8080/"
page "$m1"

note "Back it up."
repository=file://$dir/repository identity=$dir/identity.txt
recipient=$(age-keygen -y "$identity")
run init -name shop -from "ssh://root@$m1" -repository "$repository" -identity "$identity" -recipient "$recipient"
run apply -auto-approve

note "All hosts are destroyed, and the configuration is lost. The repository and the identity are left."
run lab break -name "$name" m1 -how destroy
run lab break -name "$name" w1 -how destroy
rm -r cluster.rq.hcl "$XDG_STATE_HOME"

note "Two empty hosts, with other addresses and hostnames."
run lab add -name "$name" -role manager
run lab add -name "$name" -role worker
m2=$(address m2) w2=$(address w2)
run backup get -config -out . -url "$repository" -identity "$identity"
say "sed -i 's/$m1/$m2/; s/$w1/$w2/' cluster.rq.hcl"
sed -i "s/$m1/$m2/; s/$w1/$w2/" cluster.rq.hcl

note "One plan and one apply."
run plan -out recovery.plan
digest=$(sed -n 's/^ *"digest": *"\([^"]*\)".*/\1/p' recovery.plan | tail -n 1)
run apply -digest "$digest" recovery.plan
say "curl http://$m2:8080/"
page "$m2"

cd /
run lab down -name "$name"
rm -rf "$work"
trap - EXIT
printf '\nThe shop answers again, on new hosts and with all of its data, and nothing of the lab is left.\n'
