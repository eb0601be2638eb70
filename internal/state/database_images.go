package state

import (
	"cmp"
	"regexp"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
)

// ImageOf returns the reference of the image that a service or container ran, "" where the backup does not say.
func (b *Backup) ImageOf(name string) string {
	if task := lists.Pointer(b.TaskImages, func(t *TaskImage) bool { return t.Service == name }); task != nil {
		return task.Reference
	}
	return lists.Find(b.Containers, func(c BackupContainer) bool { return c.Name == name }).Image
}

// storedReference returns a reference of the stored image with an ID, the preferred one if it has that. It returns "" for none.
func (b *Backup) storedReference(id, preferred string) (reference string) {
	for _, d := range b.Data {
		if d.Image != nil && id != "" && d.Image.ID == id && (reference == "" || d.Image.Reference == preferred) {
			reference = d.Image.Reference
		}
	}
	return reference
}

var majorVersion = regexp.MustCompile(`:(?:v|pg)?(\d+)[^/@:]*(?:@|$)`)

// ImageChange returns the image on which a server of the backup's source ran, and the one that imageOf names for it now,
// if those may be of two major versions. Else both are "".
func (b *Backup) ImageChange(held BackupData, imageOf func(name string) string) (was, now string) {
	for _, db := range held.Databases {
		now = imageOf(db.Name)
		was = cmp.Or(b.ImageOf(db.Name), b.storedReference(db.Image, now))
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
