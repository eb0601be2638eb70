package state

import (
	"cmp"
	"regexp"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
)

// ImageOf returns the image reference that the named service or container ran at the time of the backup, or "" if the
// backup does not record it.
func (b *Backup) ImageOf(name string) string {
	if task := lists.FindPointer(b.TaskImages, func(t *TaskImage) bool { return t.Service == name }); task != nil {
		return task.Reference
	}
	return lists.Find(b.Containers, func(c BackupContainer) bool { return c.Name == name }).Image
}

// ImageOfServer returns the image reference that a database server ran at the time of the backup, or "" if the backup
// does not record it. If the image is stored under several references, it chooses preferred.
func (b *Backup) ImageOfServer(db Database, preferred string) string {
	return cmp.Or(b.ImageOf(db.Name), b.storedImageReference(db.Image, preferred))
}

// storedImageReference returns a reference under which the backup stores the image with the given ID, or "" if it does
// not store that image. Among several references, it chooses preferred.
func (b *Backup) storedImageReference(id, preferred string) (reference string) {
	for _, d := range b.Data {
		if d.Image == nil || id == "" || d.Image.ID != id {
			continue
		}
		if reference == "" || d.Image.Reference == preferred {
			reference = d.Image.Reference
		}
	}
	return reference
}

// majorVersionPattern matches the tag of an image reference, and captures its leading number.
var majorVersionPattern = regexp.MustCompile(`:(?:v|pg)?(\d+)[^/@:]*(?:@|$)`)

// ImageChange checks whether a database server on a backed-up source may now have another major version. If so, it
// returns the server's image in the backup, and the current one, which imageOf returns for the name of a service or
// container. Otherwise both results are "".
func (b *Backup) ImageChange(source BackupData, imageOf func(name string) string) (was, now string) {
	for _, db := range source.Databases {
		now = imageOf(db.Name)
		was = b.ImageOfServer(db, now)
		if was == "" || now == "" || isSameMajorVersion(was, now) {
			continue
		}
		if database.KindByName(db.Kind).HasInstanceID() {
			return was, now
		}
	}
	return "", ""
}

// isSameMajorVersion reports whether two references are known to name the same major version of an image.
func isSameMajorVersion(was, now string) bool {
	if was == now || now == TagForRestoredImage(was) {
		return true
	}
	wasTag, _ := SplitImage(was)
	nowTag, _ := SplitImage(now)
	wasMatch, nowMatch := majorVersionPattern.FindStringSubmatch(wasTag), majorVersionPattern.FindStringSubmatch(nowTag)
	return wasMatch != nil && nowMatch != nil && wasMatch[1] == nowMatch[1]
}
