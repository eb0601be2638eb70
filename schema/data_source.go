package schema

// data writes the volume, directory and database blocks of a backup.
func (w *sourceWriter) data(list []Data) {
	for _, d := range list {
		in := &sourceWriter{}
		in.text("node", d.Node)
		in.writeDumpAttributes(d.Dump)
		if d.Volume != d.Name {
			in.text("volume", d.Volume)
		}
		in.text("path", d.Path)
		in.texts("quiesce", d.Quiesce)
		in.texts("exclude", d.Exclude)
		if d.MayShrink {
			in.line("may_shrink", "true")
		}
		in.texts("may_shrink_files", d.MayShrinkFiles)
		if d.Timeout != DefaultDataTimeout {
			in.duration("timeout", d.Timeout)
		}
		if d.OnError != OnErrorFail {
			in.text("on_error", d.OnError)
		}
		in.command("before", d.Before)
		in.command("after", d.After)
		if len(d.Drill) > 0 {
			drill := &sourceWriter{}
			drill.texts("command", d.Drill)
			in.nested("drill", drill)
		}
		w.nested(d.Kind+" "+w.quote(d.Name), in)
	}
}

func (w *sourceWriter) command(kind string, c *Command) {
	if c == nil {
		return
	}
	in := &sourceWriter{}
	in.text("service", c.Service)
	in.texts("command", c.Args)
	w.nested(kind, in)
}
