package state

import (
	"regexp"

	"github.com/requeen/requeen/internal/database"
	"github.com/requeen/requeen/internal/lists"
)

// ImageOf returns the reference of the image that a service or container ran, "" where the backup does not say.
func (b *Backup) ImageOf(name string) string {
	if task := lists.Pointer(b.TaskImages, func(t *TaskImage) bool { return t.Service == name }); task != nil {
		return task.Reference
	}
	return lists.Find(b.Containers, func(c BackupContainer) bool { return c.Name == name }).Image
}

var majorVersion = regexp.MustCompile(`:(?:v|pg)?(\d+)[^/@:]*(?:@|$)`)

// ImageChange returns the image on which a server of the backup's source ran, and the one that imageOf names for it now,
// if those may be of two major versions. Else both are "".
func (b *Backup) ImageChange(held BackupData, imageOf func(name string) string) (was, now string) {
	for _, db := range held.Databases {
		was, now = b.ImageOf(db.Name), imageOf(db.Name)
		wasTag, _ := SplitImage(was)
		nowTag, _ := SplitImage(now)
		one, other := majorVersion.FindStringSubmatch(wasTag), majorVersion.FindStringSubmatch(nowTag)
		isSameVersion := was == now || now == LocalTag(was) || one != nil && other != nil && one[1] == other[1]
		if was != "" && now != "" && !isSameVersion && database.Named(db.Kind).HasInstances() {
			return was, now
		}
	}
	return "", ""
}
