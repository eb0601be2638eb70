package document

import "github.com/requeen/requeen/internal/base/lists"

// ServiceImage says how a restored service gets the image that it ran when the backup was made.
type ServiceImage struct {
	Service    string `json:"service"`    // its name
	Reference  string `json:"reference"`  // as its spec has it in the backup
	Repository string `json:"repository"` // that has the backup
	Backup     string `json:"backup"`     // the backup's ID
	// Nodes are the declared nodes on which its tasks are expected.
	Nodes []string `json:"nodes"`
	// Pin is the reference that it gets, because its own tag may lead to another image by now.
	Pin string `json:"pin,omitempty"`
	// IDs are the IDs and digests of the image. A task with another image fails the run.
	IDs []string `json:"ids,omitempty"`
	// Store is the kind of image store from which the backup holds the image. On the other kind it gets another ID.
	Store string `json:"store,omitempty"`
	// Pull is the reference that has to come from a registry.
	Pull string `json:"pull,omitempty"`
	// Required reports that the service is not touched if that pull fails.
	Required bool `json:"required,omitempty"`
	// Questions are the references for which the plan asks a registry.
	Questions []string `json:"questions,omitempty"`
	// Gone reports that neither the backup, nor a node, nor the registry has the image.
	Gone bool `json:"gone,omitempty"`
}

// ImageOf returns the entry of a service in Images, or the zero value.
func (p *Plan) ImageOf(service string) ServiceImage {
	return lists.Find(p.Images, func(image ServiceImage) bool { return image.Service == service })
}

// ImageKey returns the key under which the registries' answers have the one on a container's image.
func (c ContainerWork) ImageKey() string { return c.Backup + " " + c.Source }
