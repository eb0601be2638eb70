// Package application has what requeen knows of the programs that people run.
//
//   - applications finds the volumes, directories and images of an application, and whom it depends on.
//   - database has each kind of database: how it is recognised, copied, dumped, counted and asked.
//   - compose finds the files of a Compose project.
//   - panels has Dokploy, CapRover and the other panels.
//   - traefik merges files of its configuration.
package application
