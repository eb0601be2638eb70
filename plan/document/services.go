package document

// ServiceForecast says whether a service will be able to run after a restore.
type ServiceForecast struct {
	Name string `json:"name"` // of the service
	// Ran reports that it had a running task before. The run waits for it then.
	Ran bool `json:"ran"`
	// Image is where its image comes from: ImageFromBackup, ImageOnNodes or ImageFromRegistry.
	Image string `json:"image"`
	// Data are the volumes and directories that are restored for it.
	Data []string `json:"data,omitempty"`
	// Nodes are the declared ones that it can start on.
	Nodes []string `json:"nodes,omitempty"`
	// Problems are why it won't run as it did, as clauses; none where it will.
	Problems []string `json:"problems,omitempty"`
}

// The places that the image of a service comes from.
const (
	ImageFromBackup   = "backup"
	ImageOnNodes      = "nodes"
	ImageFromRegistry = "registry"
)
