package cli

import (
	"time"

	"github.com/spf13/pflag"

	"github.com/requeen/requeen/schema"
)

// durationFlag takes what a configuration takes, days and weeks too.
type durationFlag struct{ of *time.Duration }

func durationVar(flags *pflag.FlagSet, of *time.Duration, name string, standard time.Duration, usage string) {
	*of = standard
	flags.Var(durationFlag{of}, name, usage)
}

func (d durationFlag) Set(text string) error {
	v, err := time.ParseDuration(text) // 0 too, which no configuration takes
	if err != nil {
		v, err = schema.ParseDuration(text)
	}
	if err == nil {
		*d.of = v
	}
	return err
}

func (d durationFlag) String() string {
	if d.of == nil || *d.of == 0 {
		return "0s"
	}
	return d.of.String()
}

// Type makes the help write DURATION.
func (durationFlag) Type() string { return "duration" }
