# SQLite. It follows common.sh. A drill checks the files, with any program of the application's image that reads them.

# Each prints the first line of the check of a file.
by_sqlite3() { sqlite3 "$1" 'pragma quick_check(1)'; }
by_python3() { python3 -c 'import sqlite3, sys; print(sqlite3.connect(sys.argv[1]).execute("pragma quick_check(1)").fetchone()[0])' "$1"; }
by_php() { php -r 'echo (new PDO("sqlite:" . $argv[1]))->query("pragma quick_check(1)")->fetchColumn();' "$1"; }
by_node() { node --no-warnings -e 'console.log(new (require("node:sqlite").DatabaseSync)(process.argv[1]).prepare("pragma quick_check(1)").get().quick_check)' "$1"; }
drill() {
	for tool in sqlite3 python3 php node ''; do
		[ -n "$tool" ] || fail "its image has no program that reads SQLite" 69
		[ "$("by_$tool" :memory: 2>/dev/null)" != ok ] || break
	done
	for file in ./*.db; do
		[ "$("by_$tool" "$file" 2>drill.log | tee drill.out)" != ok ] || continue
		! grep -qE 'no such (collation|function|module)|unknown function' drill.log || fail "it needs an extension of its application" 69
		file=${file#./*.}
		fail "${file%.db}: $(cat drill.out && grep -i error drill.log | tail -n 2)"
	done
}
