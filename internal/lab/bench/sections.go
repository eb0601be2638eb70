package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

const (
	sectionServerBackups  = "server-backups"
	sectionServerRecovery = "server-recovery"
	sectionDownloads      = "downloads"
	sectionLargeData      = "large-data"
	sectionGrowth         = "growth" // it needs 42 GB of disk, and runs only if -only names it
	sectionIncremental    = "incremental"
	sectionFixedCost      = "fixed-cost"
	sectionPostgreSQL     = "postgresql"
	sectionApplications   = "applications"
	sectionHourly         = "hourly"
	sectionSize           = "size"
	sectionManyFiles      = "many-files"
	sectionRollback       = "rollback"
	sectionMove           = "move"
	sectionQuorum         = "quorum"
	sectionReboot         = "reboot"
	sectionSlowLinks      = "slow-links"
	sectionManyNodes      = "many-nodes"
	sectionDistance       = "distance"
)

// group is a lab, and the sections that share it and its data.
type group struct {
	lab   lab.Options
	parts []part
}

// part measures one section.
type part struct {
	name    string
	measure func(*server, context.Context, *report) error
}

// groups are in the order of the run and of the page.
var groups = []group{
	{lab.Options{Name: "bnserver", Managers: 1}, []part{
		{sectionServerBackups, (*server).measureBackups},
		{sectionServerRecovery, (*server).measureRecovery},
		{sectionDownloads, (*server).measureDownloads},
	}},
	{lab.Options{Name: "bnfar", Managers: 1, Workers: 1}, []part{{sectionDistance, (*server).measureDistance}}},
	{lab.Options{Name: "bnlarge", Managers: 1}, []part{{sectionLargeData, (*server).measureLargeData}}},
	{lab.Options{Name: "bngrow", Managers: 1}, []part{{sectionGrowth, (*server).measureGrowth}}},
	{lab.Options{Name: "bninc", Managers: 1}, []part{{sectionIncremental, (*server).measureVolume}}},
	{lab.Options{Name: "bnpg", Managers: 1}, []part{
		{sectionFixedCost, (*server).measureFixedCost},
		{sectionPostgreSQL, (*server).measurePostgreSQL},
	}},
	{lab.Options{Name: "bnshop", Managers: 3}, []part{{sectionApplications, (*server).measureShop}}},
	{lab.Options{Name: "bnhour", Managers: 1}, []part{{sectionHourly, (*server).measureHours}, {sectionSize, (*server).measureSize}}},
	{lab.Options{Name: "bnfiles", Managers: 1}, []part{{sectionManyFiles, (*server).measureManyFiles}}},
	{lab.Options{Name: "bnmove", Managers: 1}, []part{{sectionRollback, (*server).measureRollback}, {sectionMove, (*server).measureMove}}},
	{lab.Options{Name: "bnlost", Managers: 3, Workers: 1, DrainManagers: true}, []part{{sectionQuorum, (*server).measureQuorum}}},
	{lab.Options{Name: "bnboot", Managers: 1, Workers: 1}, []part{{sectionReboot, (*server).measureReboot}}},
	{lab.Options{Name: "bnslow", Managers: 3, Workers: 7}, []part{{sectionSlowLinks, (*server).measureSlowLinks}}},
	{lab.Options{Name: "bnmany", Managers: 3, Workers: 21}, []part{{sectionManyNodes, (*server).measureManyNodes}}},
}

func sectionNames() (names []string) {
	for _, g := range groups {
		for _, p := range g.parts {
			names = append(names, p.name)
		}
	}
	return names
}

// measureGroup measures the wanted sections of a group. After a failure the next section gets a new lab.
func (b *bench) measureGroup(ctx context.Context, g group, keep func(Section) error) error {
	var s *server
	var errs []error
	for _, p := range g.parts {
		if !b.wants(p.name) || ctx.Err() != nil {
			continue
		}
		begin := time.Now()
		b.machine = thisMachine()
		var err error
		if s == nil {
			s, err = b.upServer(ctx, g.lab)
		}
		if err == nil {
			err = s.report(p.name, keep, func(r *report) error { return p.measure(s, ctx, r) })
		}
		duration := fmt.Sprintf("%s took %s", p.name, time.Since(begin).Round(time.Second))
		b.durations = append(b.durations, duration)
		b.say("%s", duration)
		if err != nil {
			errs = append(errs, b.failed(p.name, err))
			s.down()
			s = nil
		}
	}
	if s != nil {
		s.down()
	}
	return errors.Join(errs...)
}
