package cli

import (
	"slices"
	"sort"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

const module = "github.com/requeen/requeen/"

// walls says what each package may import of ours, directly, and why.
var walls = map[string]struct {
	may []string
	why string
}{
	"internal/repository/tarball":       {[]string{"internal/base/diag", "internal/repository/archive"}, "finds a swarm directory in what people keep; it judges none"},
	"docs":                              {nil, "the manual, of which the program holds a page"},
	"internal/state":                    {[]string{"internal/base/words", "internal/application/database"}, "plain data that every package shares"},
	"internal/base/diag":                {nil, "what is said when something is wrong; everybody says something"},
	"internal/base/words":               {nil, "how a number, a list, a span of time or a size is written; it knows nothing of ours"},
	"internal/repository/repourl":       {[]string{"internal/base/words"}, "what a repository's URL may be: it looks at none"},
	"internal/repository/recipients":    {nil, "whether recipients name the same public keys; it judges none"},
	"internal/world/imagetar":           {nil, "the archives of docker save, in which it finds shared layers; it contacts nothing"},
	"internal/base/savedtext":           {nil, "text as the programs of people save it; it judges none"},
	"internal/application/database":     {nil, "the kinds of databases, each a row with its script; it contacts nothing"},
	"schema":                            {[]string{"internal/base/diag", "internal/repository/recipients", "internal/repository/repourl", "internal/base/savedtext", "internal/base/words", "internal/application/database"}, "the language knows no swarm: files in, Config out"},
	"internal/rules/health":             {[]string{"internal/rules/placement", "internal/base/diag", "internal/state", "internal/base/words"}, "the one judge of services and containers: pure"},
	"internal/rules/placement":          {[]string{"internal/state"}, "asks swarmkit whether a node can take a task: pure"},
	"internal/rules/specdiff":           {[]string{"internal/state"}, "compares two contents of a swarm: pure"},
	"internal/rules/census":             {[]string{"internal/base/diag", "internal/rules/retention", "internal/state"}, "which backups have vanished: pure"},
	"internal/rules/retention":          {[]string{"internal/base/words"}, "which backups stay is a pure function of their times"},
	"internal/application/traefik":      {nil, "merges files of Traefik's configuration: pure"},
	"internal/application/compose":      {nil, "the files that a Compose project names: pure"},
	"internal/application/panels":       {[]string{"internal/state", "internal/base/words"}, "the known panels, each a row; it reads none of their records"},
	"internal/application/applications": {[]string{"internal/rules/placement", "schema", "internal/state", "internal/base/words", "internal/application/database", "internal/application/panels"}, "what services and containers use, and which block takes it: pure"},
	"internal/cluster":                  {[]string{"internal/rules/placement", "internal/rules/health", "internal/cluster/lineage", "internal/application/applications", "schema", "internal/state", "internal/base/diag", "internal/base/words", "internal/application/database"}, "what the cluster is like is judged once: pure, and knows no plan"},
	"internal/cluster/lineage":          {[]string{"internal/state", "internal/base/diag", "internal/base/words"}, "which backup is the latest is decided once, for the plan and for every command"},
	"plan/document":                     {[]string{"internal/rules/health", "internal/base/diag", "internal/cluster", "internal/rules/retention", "internal/state", "internal/base/words"}, "what a plan says, as plain data: it decides nothing"},
	"internal/rules/forecast":           {[]string{"internal/rules/placement", "internal/rules/health", "internal/application/applications", "internal/cluster", "internal/cluster/lineage", "internal/state", "internal/base/words", "plan/document", "schema"}, "where services run after a change, and with which data: pure, and decides nothing"},
	"internal/report/loss":              {[]string{"internal/application/database", "internal/application/applications", "internal/cluster", "internal/base/diag", "internal/rules/forecast", "internal/rules/protection", "internal/state", "plan", "plan/document", "schema"}, "what a loss would cost, by the forecast and the planner: pure"},
	"plan/simulation":                   {[]string{"internal/cluster", "internal/state", "plan/document", "schema"}, "how the cluster stands while a plan runs: it plans nothing"},
	"plan/keeping":                      {[]string{"internal/cluster/lineage", "internal/cluster", "internal/rules/retention", "internal/state", "internal/base/words", "plan/document", "schema"}, "which backups stay is judged once, for the planner and for the run"},
	"plan/internal/newhost":             {[]string{"internal/state", "internal/base/words", "schema"}, "it compares two hosts, and plans nothing"},
	"internal/rules/protection":         {[]string{"internal/repository/recipients", "internal/state", "plan/document", "plan/keeping", "schema"}, "what protects a backup block, and whether a change takes some of it away: pure"},
	"plan/stale":                        {[]string{"internal/cluster", "internal/base/diag", "internal/state", "internal/base/words", "plan/document", "plan/keeping", "schema"}, "whether a plan still fits: it plans nothing anew"},
	"plan/internal/selection":           {[]string{"internal/cluster", "internal/application/panels", "internal/state"}, "the names of a backup's parts: it knows no plan"},
	"plan/internal/draft":               {[]string{"internal/rules/health", "internal/rules/forecast", "internal/cluster", "internal/base/diag", "internal/state", "internal/base/words", "plan/document", "plan/internal/selection", "plan/simulation", "schema"}, "the plan that is being made: it knows no room"},
	"plan/internal/latest":              {[]string{"internal/application/applications", "internal/cluster", "internal/cluster/lineage", "internal/base/diag", "internal/state", "internal/base/words", "plan/document", "plan/internal/draft", "plan/internal/selection", "schema"}, "which backup a restore means: it adds no step"},
	"plan/internal/hosts":               {[]string{"internal/cluster", "internal/base/diag", "internal/state", "internal/base/words", "plan/document", "plan/internal/draft", "plan/internal/latest", "plan/internal/newhost", "schema"}, "what a host can do: it adds no step"},
	"plan/internal/data":                {[]string{"internal/rules/placement", "internal/application/applications", "internal/cluster", "internal/cluster/lineage", "internal/application/database", "internal/base/diag", "internal/rules/forecast", "internal/application/panels", "internal/state", "internal/rules/verdict", "internal/base/words", "plan/document", "plan/internal/draft", "plan/internal/latest", "plan/internal/newhost", "plan/internal/selection", "schema"}, "the steps that bring volumes, directories, images and dumps back; it knows no room"},
	"plan/internal/restore":             {[]string{"internal/rules/placement", "internal/rules/health", "internal/application/applications", "internal/cluster", "internal/cluster/lineage", "internal/base/diag", "internal/rules/forecast", "internal/application/panels", "internal/rules/specdiff", "internal/state", "internal/base/words", "plan/document", "plan/internal/data", "plan/internal/draft", "plan/internal/hosts", "plan/internal/latest", "plan/internal/selection", "schema"}, "which applications come back; it changes no member of the swarm"},
	"plan/internal/recovery":            {[]string{"internal/cluster", "internal/cluster/lineage", "internal/base/diag", "internal/state", "internal/base/words", "plan/document", "plan/internal/data", "plan/internal/draft", "plan/internal/hosts", "plan/internal/latest", "plan/internal/newhost", "plan/internal/restore", "plan/internal/selection", "schema"}, "how the swarm comes back; it plans no backup"},
	"plan/internal/backup":              {[]string{"internal/application/applications", "internal/cluster", "internal/application/database", "internal/base/diag", "internal/rules/forecast", "internal/rules/protection", "internal/repository/recipients", "internal/rules/retention", "internal/state", "internal/base/words", "plan/document", "plan/internal/data", "plan/internal/draft", "plan/internal/hosts", "plan/internal/latest", "plan/internal/recovery", "plan/keeping", "schema"}, "new backups, copies and pruning; it changes no member of the swarm"},
	"plan/internal/shape":               {[]string{"internal/rules/placement", "internal/rules/health", "internal/cluster", "internal/cluster/lineage", "internal/base/diag", "internal/rules/forecast", "internal/state", "internal/base/words", "plan/document", "plan/internal/backup", "plan/internal/data", "plan/internal/draft", "plan/internal/hosts", "plan/internal/latest", "plan/internal/newhost", "plan/internal/recovery", "plan/internal/restore", "plan/internal/selection", "schema"}, "nodes, settings and moves; it plans no schedule"},
	"plan/internal/schedule":            {[]string{"internal/cluster", "internal/base/diag", "internal/rules/protection", "internal/state", "internal/base/words", "plan/document", "plan/internal/backup", "plan/internal/draft", "plan/internal/hosts", "plan/internal/latest", "plan/internal/recovery", "plan/internal/restore", "schema"}, "timers and their logins; it changes no node"},
	"plan":                              {[]string{"internal/rules/health", "internal/cluster", "internal/cluster/lineage", "internal/base/diag", "internal/state", "internal/base/words", "plan/document", "plan/internal/backup", "plan/internal/data", "plan/internal/draft", "plan/internal/hosts", "plan/internal/latest", "plan/internal/recovery", "plan/internal/restore", "plan/internal/schedule", "plan/internal/selection", "plan/internal/shape", "plan/keeping", "plan/simulation", "plan/stale", "schema"}, "the decision is pure: no host, engine or repository"},
	"plan/planfile":                     {[]string{"plan", "internal/base/diag", "internal/base/atomicfile"}, "bytes of a plan, nothing else"},
	"internal/base/runlog":              {[]string{"internal/base/diag"}, "a line for what was asked of a host, an engine or a repository; it asks nobody"},
	"internal/world/host":               {[]string{"internal/world/helper/packs", "internal/world/helper/changes", "internal/world/helper/fill", "internal/world/helper/putback", "internal/world/helper/staging", "internal/world/host/scripts", "internal/world/host/ssh", "internal/world/host/systemd", "internal/state", "internal/base/diag", "internal/base/words", "internal/application/database"}, "one machine; it knows no plan"},
	"internal/world/host/ssh":           {[]string{"internal/base/diag", "internal/base/runlog", "internal/base/words"}, "runs commands and reaches sockets; it knows no script"},
	"internal/world/host/scripts":       {nil, "the texts that run on hosts; it runs none"},
	"internal/world/host/systemd":       {nil, "the texts of units; it reaches no machine"},
	"internal/world/host/hosttest":      {[]string{"internal/world/host/scripts"}, "a fake ssh, for tests"},
	"internal/world/engine":             {[]string{"internal/rules/placement", "internal/application/applications", "internal/state", "internal/application/database", "internal/base/diag", "internal/world/clusterlock", "internal/base/runlog", "internal/rules/specdiff", "internal/world/swarmobjects"}, "the only door to the Docker client"},
	"internal/world/raftdir":            {[]string{"internal/state", "internal/base/diag", "internal/world/swarmobjects", "internal/base/words"}, "the only door to swarmkit's store"},
	"internal/world/swarmobjects":       {[]string{"internal/state"}, "what a swarm was asked for, in the types of Docker's API: it contacts nothing"},
	"internal/world/clusterlock":        {[]string{"internal/state", "internal/base/process"}, "one run at a time by a record that a swarm keeps; it reaches no swarm itself"},
	"internal/base/process":             {nil, "whether another process still runs, its OOM score, and the free memory; it knows no lock"},
	"internal/world/privatedir":         {[]string{"internal/base/process", "internal/repository/repoerr"}, "directories in memory for plaintext; it knows nothing of what is in them"},
	"internal/repository/restic":        {[]string{"internal/world/helper/packs", "internal/base/process", "internal/world/helper/staging", "internal/world/helper/changes", "internal/repository/archive", "internal/repository/layout", "internal/repository/repoerr", "internal/repository/store"}, "serves a part of a store to the restic program; it knows no backup"},
	"internal/repository/repoerr":       {[]string{"internal/base/diag", "internal/base/words"}, "the errors of a repository and its parts"},
	"internal/repository/archive":       {[]string{"internal/repository/repoerr"}, "tar and zstd; it knows no repository"},
	"internal/repository/encryption":    {[]string{"internal/base/diag", "internal/repository/recipients", "internal/repository/repoerr", "internal/base/savedtext", "internal/state"}, "keys, encryption and signatures; it knows no storage"},
	"internal/repository":               {[]string{"internal/base/words", "internal/world/helper/staging", "internal/repository/restic", "internal/base/diag", "internal/repository/recipients", "internal/repository/archive", "internal/repository/encryption", "internal/repository/layout", "internal/repository/lock", "internal/repository/repoerr", "internal/repository/store", "internal/repository/store/azure", "internal/repository/store/file", "internal/repository/store/gcs", "internal/repository/store/s3", "internal/repository/store/sftp", "internal/repository/wait", "internal/repository/repourl", "internal/state"}, "backups and their manifests; only its table of storages knows their kinds"},
	"internal/command/move": {[]string{"internal/rules/placement", "apply", "apply/ports", "internal/cluster", "internal/base/diag", "internal/world/effects", "internal/world/observe", "internal/command/operation", "internal/repository/layout", "internal/state", "internal/output/terminal", "internal/output/view", "internal/base/words", "plan", "plan/document", "plan/planfile", "schema"},
		"takes applications to other nodes, by ordinary plans"},
	"internal/command/notify": {[]string{"apply", "internal/base/atomicfile", "internal/base/diag", "internal/command/drill", "internal/world/host", "internal/command/operation", "internal/base/parallel", "internal/base/process", "internal/repository", "internal/state", "internal/output/terminal", "internal/rules/verdict", "internal/output/view", "internal/base/words", "plan", "schema"},
		"hooks and messages, and the only door to shoutrrr"},
	"internal/command/notify/notifytest": {nil, "receivers of notifications on loopback, for tests"},
	"internal/world/observe": {[]string{"internal/rules/placement", "internal/application/compose", "internal/repository/repourl", "internal/application/applications", "schema", "internal/state", "internal/base/diag", "internal/world/host", "internal/world/host/ssh", "internal/world/engine", "internal/world/raftdir", "internal/repository", "internal/world/swarmobjects", "internal/world/privatedir", "internal/repository/archive", "internal/repository/repoerr", "internal/repository/layout", "internal/repository/lock"},
		"reads the world; knows no plan"},
	"apply":                         {[]string{"apply/internal/backup", "apply/internal/locks", "apply/internal/recovery", "apply/internal/restore", "apply/internal/runerr", "apply/internal/runstate", "apply/internal/scaling", "apply/internal/schedule", "apply/internal/shape", "apply/internal/step", "apply/journal", "apply/ports", "apply/progress", "internal/base/diag", "internal/state", "internal/base/words", "plan"}, "the run acts through ports, so that faults can be put in its way"},
	"apply/asked":                   {[]string{"apply", "plan", "internal/state"}, "whether a run that was cut is what is asked for now: pure"},
	"apply/journal":                 {[]string{"apply/ports", "plan/document", "internal/base/atomicfile", "internal/base/diag"}, "what a run has begun and done, on the disk; it knows no run"},
	"apply/ports":                   {[]string{"internal/application/database", "plan/document", "internal/state"}, "what a run asks of the world, in interfaces: it acts on nothing"},
	"apply/progress":                {[]string{"apply/journal", "apply/ports", "plan"}, "how far a run has come, by its plan and its journal: it asks and changes nothing else"},
	"apply/restoring":               {[]string{"plan", "internal/state"}, "which applications of a recovery may start before all data are back: pure"},
	"internal/world/helper/fill":    {[]string{"internal/base/atomicfile", "internal/world/helper/changes", "internal/world/helper/staging", "internal/base/words"}, "puts restored data into empty places, on their host; it knows no container"},
	"internal/world/helper/staging": {[]string{"internal/world/helper/changes", "internal/application/database", "internal/base/words"}, "builds a backup's tree beside its place, on their host; it writes to no file of the place"},
	"internal/world/helper/putback": {[]string{"internal/world/helper/changes", "internal/application/database", "internal/world/helper/fill", "internal/base/words"}, "moves single files into data that are in use, on their host; it follows no link there, and deletes nothing"},
	"internal/world/helper/changes": {nil, "sets aside the files that change while restic reads, on their host; it knows no container"},
	"internal/world/source": {[]string{"internal/world/imagetar", "internal/world/helper/changes", "internal/base/words", "apply/ports", "internal/base/diag", "internal/world/engine", "internal/world/host", "internal/world/host/ssh", "internal/repository", "internal/repository/archive", "internal/repository/restic", "internal/repository/wait", "internal/state", "internal/application/database"},
		"reads sources and stores them, each consistently; it knows no run, plan or schema"},
	"internal/world/effects": {[]string{"internal/rules/health", "internal/base/process", "internal/repository/restic", "internal/rules/verdict", "internal/application/traefik", "internal/application/panels", "internal/application/applications", "internal/cluster/lineage", "internal/world/helper/changes", "internal/world/imagetar", "internal/world/source", "internal/repository/wait", "apply/ports", "internal/base/atomicfile", "internal/state", "internal/base/diag", "internal/world/clusterlock", "internal/world/host", "internal/world/host/ssh", "internal/world/host/systemd", "internal/world/engine", "internal/world/raftdir", "internal/repository", "internal/repository/tarball", "internal/world/swarmobjects", "internal/base/words", "internal/world/privatedir", "internal/repository/archive", "internal/repository/encryption", "internal/repository/repoerr", "internal/repository/lock", "internal/application/database"},
		"implements apply's interfaces using hosts, Docker, raft files and repositories; it decides nothing, so it knows no run, plan or schema"},
	"internal/output/view":             {[]string{"internal/rules/health", "apply/ports", "plan", "plan/document", "schema", "internal/report/status", "internal/rules/verdict", "internal/state", "internal/base/diag", "internal/rules/specdiff", "internal/base/words"}, "words on a screen"},
	"internal/rules/verdict":           {[]string{"internal/application/database", "internal/application/applications", "internal/cluster", "internal/state", "internal/base/diag", "internal/base/words"}, "whether an application is protected is judged once: pure, and knows no plan"},
	"internal/report/status":           {[]string{"internal/rules/health", "internal/rules/forecast", "plan/document", "internal/rules/verdict", "internal/cluster/lineage", "plan", "internal/application/applications", "internal/cluster", "schema", "internal/state", "internal/base/diag", "internal/base/words"}, "a judgement as pure as plan's, which it repeats"},
	"internal/command/initialize":      {[]string{"schema", "internal/state", "internal/base/diag", "internal/base/words"}, "observation to configuration: pure, and knows no plan"},
	"internal/testing/pages":           {nil, "reads the Markdown of this repository, for tests"},
	"internal/testing/runtest":         {[]string{"apply", "apply/applytest", "apply/journal", "internal/state", "plan", "plan/document", "schema"}, "what the tests of apply and of its rooms share"},
	"internal/testing/sshdtest":        {nil, "runs OpenSSH's server for tests"},
	"internal/testing/seed":            {nil, "the seed of what tests draw"},
	"internal/testing/released":        {nil, "tests alone: what a release exported stays"},
	"internal/lab/bench":               {[]string{"internal/lab", "internal/lab/objectstore", "internal/repository/layout", "internal/state"}, "measures the built program from outside; of ours it uses only the format of manifests"},
	"internal/lab/objectstore":         {[]string{"internal/repository/bucketpolicy"}, "tests alone: repositories at a real S3 server"},
	"internal/repository/bucketpolicy": {nil, "the texts of a bucket's policy and expiry rule; it contacts nothing"},
	"internal/lab/filesystems":         {nil, "tests alone: data on file systems that a machine has to be given"},
	"internal/lab/record":              {nil, "draws a recorded terminal; it knows nothing of what it shows"},
	"internal/lab":                     {[]string{"internal/base/diag"}, "the test bed must not stand on what it tests"},

	"internal/output/ui":       {[]string{"internal/base/diag", "internal/state", "internal/report/status", "internal/rules/verdict", "internal/base/words", "schema"}, "the page; it reads only through its Store"},
	"internal/output/terminal": {[]string{"internal/base/diag", "internal/output/view"}, "the standard streams of a command; it knows no cluster"},
	"internal/command/catalog": {[]string{"internal/cluster", "internal/cluster/lineage", "internal/base/diag", "internal/repository", "internal/repository/encryption", "internal/repository/repoerr", "internal/state", "internal/base/words", "schema"},
		"finds the backup that a command names; it knows no session"},
	"internal/command/backup": {[]string{"apply", "internal/base/atomicfile", "internal/command/catalog", "internal/cluster", "internal/cluster/lineage", "internal/application/database", "internal/base/diag", "internal/command/drill", "internal/world/effects", "internal/world/observe", "internal/command/operation", "internal/world/privatedir", "internal/world/raftdir", "internal/repository", "internal/repository/archive", "internal/repository/encryption", "internal/repository/layout", "internal/repository/lock", "internal/repository/repoerr", "internal/repository/tarball", "internal/repository/repourl", "internal/world/source", "internal/rules/specdiff", "internal/state", "internal/report/status", "internal/output/terminal", "internal/output/ui", "internal/rules/verdict", "internal/output/view", "internal/base/words", "plan", "schema"},
		"the commands on stored backups"},
	"internal/command/drill": {[]string{"internal/rules/health", "apply", "apply/journal", "apply/ports", "internal/base/atomicfile", "internal/command/catalog", "internal/base/diag", "internal/world/effects", "internal/world/host", "internal/world/host/ssh", "internal/world/observe", "internal/command/operation", "internal/world/privatedir", "internal/base/process", "internal/repository", "internal/repository/encryption", "internal/repository/repoerr", "internal/state", "internal/output/terminal", "internal/rules/verdict", "internal/output/view", "internal/base/words", "plan", "plan/document", "schema"},
		"tries backups in isolation; it knows no schedule"},
	"internal/command/schedule": {[]string{"internal/rules/protection", "apply", "internal/base/atomicfile", "internal/command/catalog", "internal/cluster", "internal/base/diag", "internal/command/drill", "internal/world/effects", "internal/world/host", "internal/world/host/ssh", "internal/world/host/systemd", "internal/command/status", "internal/command/notify", "internal/command/operation", "internal/world/privatedir", "internal/base/process", "internal/repository", "internal/repository/encryption", "internal/base/savedtext", "internal/state", "internal/report/status", "internal/output/terminal", "internal/rules/verdict", "internal/base/words", "plan", "plan/planfile", "schema"},
		"the backups that run unattended"},
	"internal/command/status": {[]string{"internal/report/loss", "internal/base/atomicfile", "internal/base/diag", "internal/world/observe", "internal/command/operation", "internal/state", "internal/report/status", "internal/output/terminal", "internal/output/ui", "internal/output/view", "schema"},
		"the command status"},
	"internal/command/cleanup": {[]string{"internal/cluster", "internal/base/diag", "internal/world/effects", "internal/command/operation", "internal/state", "internal/report/status", "internal/output/terminal", "internal/base/words", "schema"},
		"the command host cleanup"},
	"internal/command/operation": {[]string{"internal/application/database", "internal/rules/health", "internal/rules/forecast", "internal/report/loss", "internal/rules/protection", "apply", "apply/asked", "apply/ports", "internal/base/atomicfile", "internal/command/catalog", "internal/rules/census", "internal/cluster", "internal/base/diag", "internal/world/effects", "internal/world/engine", "internal/world/host", "internal/world/host/ssh", "internal/world/observe", "internal/application/panels", "internal/world/raftdir", "internal/repository", "internal/repository/archive", "internal/repository/encryption", "internal/repository/layout", "internal/repository/lock", "internal/repository/repoerr", "internal/repository/wait", "internal/base/savedtext", "internal/rules/specdiff", "internal/state", "internal/state/statefile", "internal/report/status", "internal/output/terminal", "internal/rules/verdict", "internal/output/view", "internal/base/words", "plan", "plan/document", "plan/keeping", "plan/planfile", "schema"},
		"loads, observes, plans and applies; it knows no command line, and no package above it"},

	"internal/state/statefile":     {[]string{"internal/state", "internal/base/diag", "internal/base/atomicfile", "internal/base/savedtext"}, "bytes of an observation, nothing else"},
	"internal/base/atomicfile":     {nil, "a file that is there whole or not; it knows nothing of what is in it"},
	"internal/output/view/schemas": {nil, "the published schemas, as files"},
	"internal/testing/others":      {nil, "tests alone: no run does harm while somebody else acts"},
	"internal/testing/forgetest":   {nil, "runs the example pipelines in tests; it knows nothing of what they run"},

	"internal/lab/bench/year": {[]string{"internal/world/helper/changes", "internal/repository", "internal/repository/archive", "internal/repository/layout", "internal/repository/restic", "internal/state"}, "a repository with a year of backups, to be searched; it needs no host"},

	"internal/repository/store/storetest": {[]string{"internal/repository/repoerr", "internal/repository/store", "internal/repository/wait"}, "tests alone: the contract that every store keeps"},
	"internal/repository/store/azure":     {[]string{"internal/repository/repoerr", "internal/repository/store", "internal/repository/store/object"}, "Azure Blob Storage as a store"},
	"internal/repository/store/gcs":       {[]string{"internal/repository/repoerr", "internal/repository/store", "internal/repository/store/object", "internal/repository/wait"}, "Google Cloud Storage as a store"},
	"internal/repository/store/s3":        {[]string{"internal/state", "internal/repository/repoerr", "internal/repository/store", "internal/repository/store/object"}, "S3 as a store"},
	"internal/repository/store/sftp":      {[]string{"internal/world/host/ssh", "internal/repository/layout", "internal/repository/repoerr", "internal/repository/store", "internal/repository/wait", "internal/state", "internal/base/words"}, "a directory of an SFTP server as a store"},
	"internal/repository/store/object":    {[]string{"internal/state", "internal/base/diag", "internal/repository/layout", "internal/repository/repoerr", "internal/repository/store", "internal/repository/wait"}, "what the object storages share; it knows no vendor of one"},
	"internal/repository/store/file":      {[]string{"internal/base/atomicfile", "internal/base/diag", "internal/repository/layout", "internal/repository/repoerr", "internal/repository/store", "internal/repository/wait", "internal/state", "internal/base/words"}, "a directory as a store"},
	"internal/repository/store":           {[]string{"internal/repository/layout", "internal/repository/repoerr", "internal/repository/wait", "internal/base/runlog", "internal/state"}, "what a repository needs of a storage; it knows none"},
	"internal/repository/lock":            {[]string{"internal/base/diag", "internal/base/process", "internal/repository/layout", "internal/repository/repoerr", "internal/repository/store", "internal/repository/wait", "internal/state"}, "one run at a time, in any store"},
	"internal/repository/wait":            {nil, "waiting that a context ends"},
	"internal/repository/layout":          {[]string{"internal/base/diag", "internal/repository/repoerr", "internal/state", "internal/base/words"}, "the names in a repository, which its storages know too"},
	"internal/base/lists":                 {nil, "operations on slices that the standard library lacks; every package may import it"},
	"internal/base/parallel":              {nil, "worker loops; every package may import it"},

	"apply/internal/backup":   {[]string{"apply/internal/meter", "apply/internal/runerr", "apply/internal/runstate", "apply/internal/scaling", "apply/internal/step", "apply/journal", "apply/ports", "apply/progress", "internal/cluster", "internal/base/diag", "internal/state", "internal/base/words", "plan"}, "runs the steps of backups, copies and pruning"},
	"apply/internal/locks":    {[]string{"apply/internal/runerr", "apply/internal/runstate", "apply/ports", "apply/progress", "internal/cluster", "internal/base/diag", "internal/state", "internal/base/words", "plan"}, "the locks of a run; it runs no step"},
	"apply/internal/meter":    {[]string{"apply/ports"}, "sums transfers: pure"},
	"apply/internal/recovery": {[]string{"apply/internal/restore", "apply/internal/runerr", "apply/internal/runstate", "apply/internal/step", "apply/ports", "internal/cluster", "internal/base/diag", "internal/state", "internal/base/words", "plan"}, "runs the steps that bring a swarm back; package restore brings its data"},
	"apply/internal/restore":  {[]string{"internal/rules/placement", "internal/application/database", "internal/rules/health", "apply/internal/meter", "apply/internal/runerr", "apply/internal/runstate", "apply/internal/scaling", "apply/internal/step", "apply/journal", "apply/ports", "apply/restoring", "internal/cluster", "internal/base/diag", "internal/state", "internal/base/words", "plan", "plan/document"}, "runs the steps that bring applications back"},
	"apply/internal/runerr":   {[]string{"apply/journal", "apply/ports", "internal/base/diag", "internal/state", "internal/base/words", "plan"}, "the errors of a run; it knows no run"},
	"apply/internal/runstate": {[]string{"internal/rules/health", "plan/document", "apply/internal/runerr", "apply/journal", "apply/ports", "apply/progress", "internal/base/diag", "internal/state", "plan"}, "the request, journal and observation of a run; it changes nothing on a host"},
	"apply/internal/scaling":  {[]string{"internal/rules/health", "apply/internal/runerr", "apply/internal/runstate", "apply/internal/step", "apply/journal", "apply/ports", "internal/cluster", "internal/state", "internal/base/words", "plan"}, "stops and starts services for the rooms; it knows none of them"},
	"apply/internal/schedule": {[]string{"apply/internal/runerr", "apply/internal/step", "apply/ports", "internal/base/diag", "internal/state", "internal/base/words", "plan"}, "runs the steps of schedules"},
	"apply/internal/shape":    {[]string{"apply/internal/meter", "apply/internal/restore", "apply/internal/runerr", "apply/internal/runstate", "apply/internal/scaling", "apply/internal/step", "apply/ports", "internal/cluster", "internal/base/diag", "internal/state", "internal/base/words", "plan"}, "runs the steps on nodes and settings; a move is a restore on other nodes"},
	"apply/internal/step":     {[]string{"apply/internal/locks", "apply/internal/meter", "apply/internal/runerr", "apply/internal/runstate", "apply/journal", "apply/ports", "apply/progress", "internal/cluster", "internal/base/diag", "internal/state", "internal/base/words", "plan"}, "runs one step; it knows no room"},
}

// ajar are the parts of a door's vendor that another package may import, too.
var ajar = map[string][]string{
	"internal/application/compose": {"gopkg.in/yaml.v3"},
	"internal/application/traefik": {"gopkg.in/yaml.v3"},
	"internal/repository/tarball":  {"github.com/klauspost/compress/zstd"},
	"internal/world/raftdir":       {"github.com/docker/docker/daemon/cluster/convert"},
	"internal/rules/placement":     {"github.com/moby/swarmkit/v2/api", "github.com/moby/swarmkit/v2/manager/constraint", "github.com/moby/swarmkit/v2/manager/scheduler"},
	"internal/world/swarmobjects":  {"github.com/docker/docker/api/types/"},
}

// doors are the vendors that one package alone may import.
var doors = map[string]string{
	"github.com/docker/docker":      "internal/world/engine",
	"github.com/moby/swarmkit":      "internal/world/raftdir",
	"go.etcd.io/":                   "internal/world/raftdir",
	"gocloud.dev":                   "internal/repository/store",
	"github.com/aws":                "internal/repository/store/s3",
	"github.com/Azure":              "internal/repository/store/azure",
	"github.com/pkg/sftp":           "internal/repository/store/sftp",
	"golang.org/x/oauth2":           "internal/repository/store/gcs",
	"filippo.io/age":                "internal/repository/encryption",
	"github.com/klauspost/compress": "internal/repository/archive",
	"github.com/mikelolasagasti":    "internal/repository/tarball",
	"github.com/hashicorp/hcl":      "schema",
	"github.com/zclconf/go-cty":     "schema",
	"github.com/nicholas-fedor":     "internal/command/notify",
	"github.com/spf13":              "internal/cli",

	"github.com/itchyny/gojq": "internal/testing/forgetest",
	"gopkg.in/yaml.v3":        "internal/testing/forgetest",

	"github.com/santhosh-tekuri/jsonschema": "(tests)",
}

// noVendors are the packages which reach no door at all, however indirectly.
var noVendors = []string{"internal/state", "internal/state/statefile", "internal/base/diag", "plan/planfile", "apply", "internal/output/view", "internal/lab", "internal/world/host", "internal/rules/retention"}

func TestWalls(t *testing.T) {
	pkgs, err := packages.Load(&packages.Config{Mode: packages.NeedName | packages.NeedImports | packages.NeedDeps}, "../../...")
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for _, p := range pkgs {
		for _, e := range p.Errors {
			t.Fatalf("%s: %v", p.PkgPath, e)
		}
		name := strings.TrimPrefix(p.PkgPath, module)
		seen[name] = true
		checkDirect(t, name, p)
	}
	for name := range walls {
		if !seen[name] {
			t.Errorf("%s stands in the table of walls and is not there", name)
		}
	}
	for _, p := range pkgs {
		checkTransitive(t, strings.TrimPrefix(p.PkgPath, module), p)
	}
}

func checkDirect(t *testing.T, name string, p *packages.Package) {
	for path := range p.Imports {
		for door, owner := range doors {
			may := slices.ContainsFunc(ajar[name], func(part string) bool { return strings.HasPrefix(path, part) })
			if strings.HasPrefix(path, door) && name != owner && !strings.HasPrefix(name, owner+"/") && !may {
				t.Errorf("%s imports %s: only %s may", name, path, owner)
			}
		}
	}
	wall, ok := walls[name]
	if !ok {
		return
	}
	for path := range p.Imports {
		if !strings.HasPrefix(path, module) {
			continue
		}
		if ours := strings.TrimPrefix(path, module); !slices.Contains(wall.may, ours) && ours != "internal/base/lists" && ours != "internal/base/parallel" {
			t.Errorf("%s imports %s, which its wall forbids (%s)", name, ours, wall.why)
		}
	}
}

func checkTransitive(t *testing.T, name string, p *packages.Package) {
	if !slices.Contains(noVendors, name) {
		return
	}
	for _, path := range reach(p) {
		for door := range doors {
			// apply, view and planfile reach HCL's types through plan's
			// Config; schema keeps them out of Config itself.
			throughSchema := doors[door] == "schema"
			if strings.HasPrefix(path, door) && !throughSchema {
				t.Errorf("%s reaches %s: it must know no vendor, however indirectly", name, path)
			}
		}
	}
}

// reach gives every package that p imports, directly or not, sorted. It leaves out the imports of internal/rules/placement,
// which calls only pure functions of swarmkit.
func reach(p *packages.Package) []string {
	found := map[string]bool{}
	var walk func(*packages.Package)
	walk = func(p *packages.Package) {
		for path, next := range p.Imports {
			if !found[path] && path != module+"internal/rules/placement" {
				found[path] = true
				walk(next)
			}
		}
	}
	walk(p)
	paths := make([]string, 0, len(found))
	for path := range found {
		paths = append(paths, path)
	}
	sort.Strings(paths)
	return paths
}
