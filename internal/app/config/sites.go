package config

import (
	"fmt"
	"strings"
)

// CheckSiteSpelling refuses a site that differs from another only in case or spaces, because they would count as two.
func CheckSiteSpelling(site string, others []string) error {
	squeeze := func(s string) string { return strings.Join(strings.Fields(s), "") }
	for _, other := range others {
		if other != site && strings.EqualFold(squeeze(other), squeeze(site)) {
			return fmt.Errorf("%q and %q differ only in case or spaces, but count as two sites", other, site)
		}
	}
	return nil
}

// siteSpellings only warns, so that a file that is in use keeps loading.
func (r *reader) siteSpellings(v *values) {
	var sites []string
	for _, s := range v.sub("server") {
		if err := CheckSiteSpelling(s.str("site"), sites); err != nil {
			r.warn(s.path("site"), s.printed("site"), err.Error(), "use one spelling")
		}
		sites = append(sites, s.str("site"))
	}
}
