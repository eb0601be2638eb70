package state

import "slices"

// DrillData is what a drill did with the data of a volume or a directory.
type DrillData struct {
	Source   string `json:"source"`             // such as volume.pgdata
	Files    int64  `json:"files,omitempty"`    // entries of its archive that were read, directories among them
	Bytes    int64  `json:"bytes,omitempty"`    // of the archive before it was compressed
	Unpacked bool   `json:"unpacked,omitempty"` // on the drill's host; else its archive was read to its end, and no more
	Judged   bool   `json:"judged,omitempty"`   // its drill command ended with status 0
	Problem  string `json:"problem,omitempty"`  // what is wrong with the data
	Untried  string `json:"untried,omitempty"`  // why it was not read, not unpacked or not judged
	// Said is what a drill command wrote at its end. That may be of the data, so it is in no manifest.
	Said string `json:"said,omitempty"`
	// Databases are the servers that the drill has tried to start from it.
	Databases *[]DrillDatabase `json:"databases,omitempty"`
}

// Public is what of a drill a manifest may tell.
func (d Drill) Public() Drill {
	d.Data = slices.Clone(d.Data)
	for i := range d.Data {
		d.Data[i].Said = ""
		if d.Data[i].Databases != nil {
			list := slices.Clone(*d.Data[i].Databases)
			for k := range list {
				list[k].Said = ""
			}
			d.Data[i].Databases = &list
		}
	}
	return d
}
