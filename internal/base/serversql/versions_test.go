package serversql

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestUntested(t *testing.T) {
	require.Empty(t, UntestedVersions("10.11.9-MariaDB-log", "11.4.5-MariaDB", "8.0.45", "9.7.1", ""))
	notes := UntestedVersions("8.4.3-3", "8.4.6", "10.6.18-MariaDB")
	require.Len(t, notes, 2)
	require.Contains(t, notes[0], "not been tested on MySQL 8.4, only on 8.0, 9.7")
	require.Contains(t, notes[1], "not been tested on MariaDB 10.6")
}

func TestTestedVersionsAreThoseOfTheSuite(t *testing.T) {
	read := func(path string) string {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		return string(text)
	}
	mariaDB, mySQL := tested[topology.MariaDB], tested[topology.MySQL]
	manual := read("../../../docs/reference/versions.md")
	packaged := func(product string, series []string) []string { // Debian has no package of the others
		return slices.DeleteFunc(slices.Clone(series), func(s string) bool {
			return regexp.MustCompile(regexp.QuoteMeta(product+" "+s) + `\.\d+ \| From \S+ source`).MatchString(manual)
		})
	}
	require.Contains(t, read("../../../Makefile"),
		"\nVERSIONS ?= "+strings.Join(packaged("MariaDB", mariaDB), " ")+" mysql-"+strings.Join(packaged("MySQL", mySQL), " mysql-")+"\n")
	require.Contains(t, read("../../../README.md"), "MariaDB "+strings.Join(mariaDB, ", ")+" and MySQL "+strings.Join(mySQL, ", "))
}

func TestGalera(t *testing.T) {
	const library = "/usr/lib/galera4/libgalera_smm.so"
	require.True(t, IsGalera("ON", library))
	require.True(t, IsGalera("", library), "Percona XtraDB Cluster")
	require.False(t, IsGalera("", "none"), "Percona XtraDB Cluster as a plain server")
	require.False(t, IsGalera("OFF", library), "MariaDB with Galera turned off")
	require.False(t, IsGalera("", ""), "MySQL")
}
