package simcluster

// StoredContents returns the content of every stored object by its key.
func (c *Cluster) StoredContents() map[string]string {
	defer c.lock()()
	contents := map[string]string{}
	for key, o := range c.storage.objects {
		contents[key] = string(o.content)
	}
	return contents
}
