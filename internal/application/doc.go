// Package application groups the packages that recognise and describe the software that runs on a swarm.
//
//   - applications finds the volumes, directories and images that applications use, and their dependencies on each other.
//   - database describes how each kind of database is recognised, copied, dumped and queried.
//   - compose finds the files of a Docker Compose project.
//   - panels recognises deployment panels, such as Dokploy and CapRover.
//   - traefik merges files of Traefik's dynamic configuration.
package application
