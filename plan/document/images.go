package document

import "github.com/requeen/requeen/internal/base/lists"

// ServiceImage describes how a restored service gets the image that it ran when the backup was made.
type ServiceImage struct {
	Service    string `json:"service"`    // Service is the name of the service.
	Reference  string `json:"reference"`  // Reference is the image reference in the service's spec in the backup.
	Repository string `json:"repository"` // Repository is the name of the repository that holds the backup.
	Backup     string `json:"backup"`     // Backup is the ID of the backup.
	// Nodes are the declared nodes on which the service's tasks are expected to run.
	Nodes []string `json:"nodes"`
	// Pin is the image reference that the service gets instead of Reference, because that tag may refer to a different
	// image by now.
	Pin string `json:"pin,omitempty"`
	// IDs are the IDs and digests of the image. A task that runs a different image fails the run.
	IDs []string `json:"ids,omitempty"`
	// Store is the kind of Docker image store from which the image was backed up. The image gets a different ID in the
	// other kind of store.
	Store string `json:"store,omitempty"`
	// Pull is the image reference that must be pulled from a registry.
	Pull string `json:"pull,omitempty"`
	// Required reports that the service is left unchanged if the image in Pull can't be pulled.
	Required bool `json:"required,omitempty"`
	// Questions are the image references that the plan looks up in their registries.
	Questions []string `json:"questions,omitempty"`
	// Gone reports that the image is not in the backup, on a node or in the registry.
	Gone bool `json:"gone,omitempty"`
}

// ImageOf returns the entry for the named service in p.Images, or the zero value if there is none.
func (p *Plan) ImageOf(service string) ServiceImage {
	return lists.Find(p.Images, func(image ServiceImage) bool { return image.Service == service })
}

// ImageKey returns the key under which an observation's Registries map stores the lookup of the container's image.
func (c ContainerWork) ImageKey() string { return c.Backup + " " + c.Source }
