package schema

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/requeen/requeen/internal/base/egress"
	"github.com/requeen/requeen/internal/base/lists"
)

// IsSealed reports whether the copy's containers are kept from any destination.
func (c *CopyOf) IsSealed() bool { return !slices.Contains(c.AllowOutgoing, egress.Everything) }

func (l *loader) readAllowOutgoing(c *content) (allowed []string) {
	f := l.strs(c, "allow_outgoing", scope{})
	for i, text := range f.val {
		destination, err := egress.Parse(text)
		if err != nil {
			l.err(itemRange(c.attrs["allow_outgoing"].Expr, i, len(f.val)), "Invalid destination",
				fmt.Sprintf("%q can't be allowed: %v.", text, err),
				`Write an address or a network, with or without a port, such as "10.0.0.25:587" or "10.1.0.0/16".`)
			continue
		}
		allowed = append(allowed, destination.String())
	}
	if slices.Contains(allowed, egress.Everything) {
		return []string{egress.Everything}
	}
	return lists.SortedUnique(allowed)
}

func (l *loader) readAllowBypass(c *content) []string {
	f := l.strs(c, "allow_bypass", scope{})
	for i, id := range f.val {
		kind, name, _ := strings.Cut(id, ".")
		if isWorkload := kind == "service" || kind == "container"; !isWorkload || !IsApplicationName(name) {
			l.err(itemRange(c.attrs["allow_bypass"].Expr, i, len(f.val)), "Invalid workload",
				fmt.Sprintf("%q is not the name of one service or container.", id),
				`Write its kind and its name, such as "service.traefik" or "container.portainer".`)
		}
	}
	return lists.SortedUnique(f.val)
}

func (l *loader) readCopyExclude(c *content) []string {
	kinds := []string{"service", "container", "volume", "directory", "image", "database", "secret", "config", "network"}
	f := l.strs(c, "exclude", scope{})
	for i, id := range f.val {
		if kind, name, _ := strings.Cut(id, "."); !slices.Contains(kinds, kind) || name == "" {
			l.err(itemRange(c.attrs["exclude"].Expr, i, len(f.val)), "Invalid part",
				fmt.Sprintf("%q is not the name of a part of a backup.", id),
				`Write its kind and its name, such as "service.traefik" or "volume.shop_uploads".`)
		}
	}
	return lists.SortedUnique(f.val)
}

func (l *loader) readPublicColumns(c *content, scripts map[string]string) map[string][]string {
	f := l.value(c, "public_columns", cty.Map(cty.List(cty.String)), scope{})
	if !f.ok {
		return nil
	}
	if !f.known {
		l.unknownHere(f.at, "public_columns", f.unset)
		return nil
	}
	public, databases := map[string][]string{}, f.val.AsValueMap()
	for _, key := range keysOf(databases) {
		name, isDatabase := strings.CutPrefix(key, databasePrefix)
		if !isDatabase || scripts[name] == "" || databases[key].IsNull() {
			l.err(f.at, "Public columns without a script",
				fmt.Sprintf("%q in public_columns has no script in sql, or no list of columns.", key),
				`Write a key of sql, such as { "database.shop_db" = ["products.name"] }.`)
			continue
		}
		for _, column := range databases[key].AsValueSlice() {
			if column.IsNull() || !strings.Contains(column.AsString(), ".") {
				l.err(f.at, "Invalid column", fmt.Sprintf("A column of %q in public_columns lacks its table.", key),
					`Write TABLE.COLUMN or SCHEMA.TABLE.COLUMN, such as "products.name".`)
				continue
			}
			public[name] = append(public[name], column.AsString())
		}
	}
	return public
}
