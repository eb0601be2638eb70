package walhistory

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
)

// commitInDatabase finds out what one commit has done to the tables of its database.
type commitInDatabase struct {
	*Commit
	database *knownDatabase
}

// relation returns a relation as it was before the commit, or the zero Relation if it is unknown.
func (c commitInDatabase) relation(oid OID) Relation {
	if known := c.database.relations[oid]; known != nil {
		return known.at(c.Position)
	}
	return Relation{}
}

func (c commitInDatabase) changes(manyRows int64) []Change {
	if c.DroppedDatabase != 0 {
		change := Change{Action: DroppedDatabase, isInnerKnown: c.database.isRead}
		for oid, known := range c.database.relations {
			if r := c.relation(oid); r.isTable() && !known.isGone {
				change.inner = append(change.inner, r.qualifiedName())
			}
		}
		return []Change{change}
	}
	changes := slices.Concat(c.definitionChanges(), c.rowChanges(manyRows))
	slices.SortStableFunc(changes, func(a, b Change) int {
		return cmp.Or(cmp.Compare(slices.Index(actions, a.Action), slices.Index(actions, b.Action)),
			cmp.Compare(b.Rows, a.Rows), cmp.Compare(a.Table, b.Table))
	})
	return changes
}

// changeList collects changes, and joins those that have the same action and table.
type changeList []Change

// add adds a change of a table, which is made to that table itself or to one of its partitions.
func (l *changeList) add(action Action, table, changed Relation, rows int64) {
	i := slices.IndexFunc(*l, func(c Change) bool { return c.Action == action && c.relation == table })
	if i < 0 {
		i, *l = len(*l), append(*l, Change{Action: action, Table: table.qualifiedName(), relation: table})
	}
	if (*l)[i].Rows += rows; changed != table {
		(*l)[i].inner = append((*l)[i].inner, changed.qualifiedName())
	}
}

func (c commitInDatabase) rowChanges(manyRows int64) []Change {
	var changes changeList
	for _, count := range c.Rows {
		r := c.relation(c.database.ownerByFile[count.File])
		table := cmp.Or(c.relation(r.Root), r)
		if r.OID == 0 {
			r.File, table.File = count.File, count.File // This keeps unknown tables apart.
		} else if !r.isTable() {
			continue
		}
		changes.add(Deleted, table, r, count.Deleted)
		changes.add(Updated, table, r, count.Updated)
	}
	return lists.Filter(changes, func(c Change) bool { return c.Rows >= manyRows })
}

func (c commitInDatabase) definitionChanges() []Change {
	var changes changeList
	locked := lists.SortedUnique(c.Locked)
	tables := lists.Filter(lists.Map(locked, c.relation), Relation.isTable)
	for _, r := range tables {
		action, table := c.actionOn(r), r
		root := lists.Find(tables, func(t Relation) bool { return t.OID == r.Root })
		if root.isTable() && (action == Truncated || action == c.actionOn(root)) {
			table = root
		}
		if action != "" {
			changes.add(action, table, r, 0)
		}
	}
	hasUnknownFile := slices.ContainsFunc(c.Removed, func(file OID) bool { return c.database.ownerByFile[file] == 0 })
	hasUnknownRelation := slices.ContainsFunc(locked, func(oid OID) bool { return c.relation(oid).OID == 0 && !c.hasCreated(oid) })
	// Before the first catalog, as after a restore, the relation is likely to be a lasting table.
	precedesCatalogs := len(c.database.catalogs) == 0 || c.Position < c.database.catalogs[0]
	if (len(tables) == 0 || precedesCatalogs) && hasUnknownFile && hasUnknownRelation {
		changes.add(Removed, Relation{}, Relation{}, 0)
	}
	return changes
}

func (c commitInDatabase) hasCreated(file OID) bool {
	return slices.ContainsFunc(c.Created, func(f CreatedFile) bool { return f.File == file })
}

// actionOn returns what the commit has done to a table that it has locked, or "" for nothing of interest.
func (c commitInDatabase) actionOn(table Relation) Action {
	known := c.database.relations[table.OID]
	isOwnFile := func(file OID) bool { return c.database.ownerByFile[file] == table.OID }
	hasLostFile, isPartitioned := slices.ContainsFunc(c.Removed, isOwnFile), table.File == 0
	isLastChange := known.isGone && known.lastChange == c.Position && known.lastSeen < c.Position
	isFirstChange := known.firstChange == c.Position && known.versions[0].since > c.Position
	// If the table's new file is unknown, it may be any of the commit's.
	newFiles := lists.Filter(c.Created, func(f CreatedFile) bool { return isOwnFile(f.File) })
	if len(newFiles) == 0 && hasLostFile {
		newFiles = c.Created
	}
	switch {
	case c.FirstWrite == 0 || c.hasCreated(table.OID):
		return ""
	case hasLostFile && len(c.Created) == 0, isLastChange && (isPartitioned || len(c.Removed) > 0):
		return Dropped
	case slices.ContainsFunc(newFiles, c.isOfNewRelation):
		// ALTER TABLE changes the catalogs before it rewrites the table. VACUUM FULL does not.
		if c.FirstWrite > newFiles[0].Position {
			return ""
		}
	case len(newFiles) > 0 && len(c.Removed) > 0:
		return Truncated
	case !slices.Contains(c.Invalidated, table.OID), isPartitioned && isFirstChange:
		return ""
	}
	return Altered
}
