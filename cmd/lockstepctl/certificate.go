package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/discover"
	"github.com/lockstep-ha/lockstep/internal/util/human"
)

// certificateAnswer is the JSON form of certificate.
type certificateAnswer struct {
	discover.Certificate

	DryRun bool `json:"dry_run"`
}

func certificateCommand(a *app) *cobra.Command {
	var r discover.CertificateRequest
	cmd := &cobra.Command{
		Use: "certificate [HOST...]", Short: "Issue or renew the certificate of a monitor", Args: cobra.ArbitraryArgs,
		Long: "Sign cert.pem, with which lockstepd serves HTTPS, with the certificate authority (CA) of init --remote.\n" +
			"Each HOST is a name or an IP address. A renewal keeps the old names, the key, and the file's owner and\n" +
			"mode, and a running lockstepd loads the result by itself. For a new key, give an empty --dir.\n" +
			"The CA is ca.pem in the same directory, unless you give --ca. See docs/operate/certificates.md.",
		Example: "  lockstepctl certificate --ca-key /root/ca.key   # renew this host's certificate\n" +
			"  lockstepctl certificate db4 --dir db4 --ca /etc/lockstep/ca.pem   # files for another host",
	}
	flags := cmd.Flags()
	flags.StringVar(&r.Dir, "dir", filepath.Dir(config.DefaultPath), "the `DIR` that has or gets cert.pem and key.pem")
	flags.StringVar(&r.CAKey, "ca-key", discover.CAKeyFile, "PEM `FILE` with the key of the CA")
	flags.BoolVar(&r.NewCA, "new-ca", false, "create the CA first, and its key unless that file exists")
	flags.BoolVar(&r.IfDue, "if-due", false,
		fmt.Sprintf("renew only a certificate of this CA that expires within %d days, or lacks a HOST or serverAuth", discover.RenewalDays))
	cmd.RunE = func(_ *cobra.Command, hosts []string) error {
		if r.Dir == "" || r.CAKey == "" {
			return usagef("--dir or --ca-key is empty; give a path, or leave the flag out")
		}
		r.CA, r.DryRun = a.access.CA, a.dryRun
		for _, list := range hosts { // as in init --from
			r.Hosts = append(r.Hosts, strings.Split(list, ",")...)
		}
		cert, err := r.Issue()
		if err != nil {
			return err
		}
		if cert.Warning != "" {
			a.warn("%s", cert.Warning)
		}
		result := certificateAnswer{Certificate: cert, DryRun: a.dryRun}
		return a.print(answer{data: result, text: result.show})
	}
	return a.withDryRun(cmd)
}

func (c certificateAnswer) show(p *page) {
	files := clean(human.List(c.Written, "and"))
	switch {
	case len(c.Written) == 0:
		p.line("%s was kept.", clean(c.File))
	case c.DryRun:
		p.line("Nothing was changed. The command would write %s.", files)
	default:
		p.line("Wrote %s.", files)
	}
	p.line("Hosts:   %s", clean(strings.Join(c.Hosts, ", ")))
	p.line("Expires: %s", c.Expires.Format(time.DateOnly))
}
